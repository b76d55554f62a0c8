package bulk

import "context"

// These names are for the tests that run whole services, which must be in another package.

const BackupPieceBytes = backupPieceBytes

func (s *Streams) IsDisputed(ctx context.Context) bool { return s.isDisputed(ctx) }
