package keyrestore

import (
	"context"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// These names are for the tests that run whole services, which must be in another package.

const UploadSlack = uploadSlack

func (k *Restorer) CheckExpectedBackup(ctx context.Context, backup *api.BackupSummary) error {
	return k.checkExpectedBackup(ctx, backup)
}

func (k *Restorer) CreateItem(ctx context.Context, item *kv.Item, term raft.Term) (*api.Answer, error) {
	return k.createItem(ctx, item, term)
}

func (k *Restorer) Gate() *gate { return &k.gate }

func (k *Restorer) QuotaBytes() *int64 { return &k.quotaBytes }

func (k *Restorer) RestoreView(
	ctx context.Context, view kv.View, summary *api.BackupSummary, term raft.Term,
) (*api.RestoreResponse, error) {
	return k.restore(ctx, view, summary, term)
}

func (k *Restorer) RestoreItem(
	ctx context.Context, item *kv.Item, summary *api.BackupSummary, term raft.Term,
) (*api.CompareAndSwapResponse, error) {
	return k.restoreItem(ctx, item, summary, term)
}
