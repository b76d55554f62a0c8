package logging

// Hints has the remedy for a warning or error, by its message. A hint quotes commands, settings and attributes. An event
// has no hint if its message or an attribute says what to do.
//
// A server that logs a line does not know what the other servers still have. So a hint advises a step that gives up data
// only if the step is right wherever the event is logged. Otherwise the hint refers to 'driftless cluster status'.
var Hints = map[string]string{
	"this server can't join": "Fix the cause in 'error'. Run 'driftless cluster status' before you change the server's data " +
		"directory.",
	"the data directory is an older copy": "The directory was rolled back or cloned, and may lack acknowledged writes. Keep it, " +
		"and follow the steps that 'driftless cluster status' prints for replacing the server or, without a majority, for " +
		"recovering the cluster.",
	"the disk has failed: this server stops, and must be started again": "Follow any advice in 'error'. Otherwise check the " +
		"volume, the directory's permissions and the kernel log before you restart the server.",
	"this server can store nothing any more, and stops": "Files of the data directory were removed while the server was running. " +
		"Keep those that are left, start the server again, and follow the steps that 'driftless cluster status' prints.",
	"the path no longer leads to the open data directory": "The directory was renamed or deleted, or a volume was mounted over it. " +
		"Make sure that the path leads to the server's data before you restart the server. If that data is gone, take a backup " +
		"first.",
	"a file in the data directory was removed or truncated": "Don't restart the server, because it can't start without this file. " +
		"Take a backup now, and follow the steps that 'driftless cluster status' prints.",
	"the snapshot is damaged": "The server still has its state, and saves a new snapshot. Keep it running until the problem has " +
		"ended, and check the volume.",
	"this server stops after a fatal error": "Keep a copy of the data directory, and then fix the cause in 'error'. If that names " +
		"no cause that you can fix, save the flight recorder's files, and report a bug.",
	"the data of a peer differs": "Follow the steps that 'driftless cluster status' prints, and keep every data directory until a " +
		"server with the right data leads.",
	"the state machine has failed to save a snapshot": "Fix the cause in 'reason' before the log fills up.",
	"a certificate is not valid": "Fix the certificate, CA or clock that 'problem' names. Stop no healthy server until then, " +
		"because new connections fail.",
	"a backup may hold wrong data": "The servers' data differs. Keep the older backups, which may be the only correct ones, and " +
		"follow the steps that 'driftless cluster status' prints.",
	"a backup is overdue": "Check that the destination responds. The last good backup is two intervals old.",
	"a backup has failed": "Check the destination, and the server's permission to write there. The server tries again after the " +
		"time in 'retry'.",
	"the store is near its quota": "Raise 'quota-bytes', or delete keys that you no longer need, before writes fail with " +
		"QUOTA_EXCEEDED.",
	"requests keep failing": "Run 'driftless cluster status' to find the cause.",
	"requests can't be forwarded": "Unless the leader has just stopped, check the firewall, the certificates and the leader's " +
		"'advertise' setting.",
	"replication to a peer has stalled": "The peer responds to heartbeats, but stores no entries. Check its disk, and that the " +
		"link to it carries large packets.",
	"a snapshot makes no progress": "Check the volume and the state machine's snapshot code before the log fills up.",
	"this server does not vote until an earlier read lease has expired": "The election timeout was shortened. Wait for the time in " +
		"'takes', which a restart would only prolong.",
	"this server's database was backed up, and is replaced by the cluster's state": "Keep the backup in 'file' until you have " +
		"checked that the cluster has all the data that you need.",
	"the cluster's initial state replaces this server's, which may hold more data": "Check that the cluster has all of your data. " +
		"It begins with the state of the initial member with the lowest ID.",
	"the changed access rules can't be used": "Correct the file. Until then, the previous access rules stay in force, and the " +
		"server can't start again.",
	"the file of access rules is empty": "Write the access rules to the file again, unless you intend to refuse every client " +
		"except the operators.",
	"the access rules of a peer differ": "Give all servers the same file of access rules, because the peer may allow a request " +
		"that this server refuses.",
	"a request was not allowed": "Correct the client whose certificate has the name in 'from', the access rules, or the " +
		"'operators' setting.",
	"recent changes can't be saved for watchers": "Watchers may have to read their keys again after the restart. Check the disk if " +
		"this happens at each shutdown.",
	"the snapshot at shutdown may lack the newest commands": "Nothing is lost, because the next start replays them from the log. " +
		"If you are upgrading, the new version must apply them as this version does.",
	"this server is impaired":    "Run 'driftless cluster status' for the remedy.",
	"a write was slow to commit": "Check the disks and the network if this keeps happening.",
	"an incomplete write was dropped from the end of the log": "This is normal after a crash or a power failure. Otherwise check " +
		"the disk, because a corrupted write looks the same.",
	"a log entry is damaged": "Check the volume, and keep the other servers running, because the entry can only be repaired from a " +
		"peer.",
	"there is no space for a snapshot": "Enlarge the volume, or free space outside the data directory, before the log fills up.",
	"the log is full and can't be compacted": "Run 'driftless cluster status' to see whether the disk is full or hangs, or whether " +
		"snapshots fail. Keep every file in the data directory.",
	"transferring leadership, because this server can't store new entries": "Check this server's disk space and snapshots.",
	"this leader does not replicate its data, which differed from the majority's": "Start the other servers, one of which then " +
		"takes over.",
	"no link": "This server can't connect to the peer, and keeps trying. Unless the peer is restarting, check that it runs, its " +
		"peer port and the certificates.",
	"a peer connection has failed or was refused": "If this keeps happening, check this server's own peer certificate, and the " +
		"certificate, cluster and address of the host in 'from'.",
	"peer connections can't be accepted": "Check the limit on open files, or whether the application has closed the listener.",
	"client connections can't be accepted": "Look for a client that leaks connections, or raise the memory or the limit on open " +
		"files.",
	"a client was refused": "Unless the host in 'from' is a port scanner or a health check, check this server's own certificate " +
		"and that host's TLS settings.",
	"traces can't be exported": "Check the collector that 'trace-collector' names. Requests are not affected.",
	"client certificates keep being refused": "Give that client a valid certificate, unless you meant to lock it out. To end the " +
		"warning about an expired certificate, send a request to each server with the new one.",
	"a rotated certificate can't be loaded": "Correct the file. Until then, the previous certificate stays in use, and the server " +
		"can't start again.",
	"a certificate expires soon": "Install a new certificate, or rotate the CA if that is what expires.",
	"no read is served by lease": "Lease reads still work, but they contact a quorum until you fix the cause in " +
		"'error'.",
	"the initial members' addresses can't be read": "Set 'peers' if the cluster has not elected a leader yet.",
	"the file that detects disk rollback can't be read": "Check the volume, and follow the advice in the log if the server now " +
		"stops.",
	"the file that detects disk rollback can't be written": "Fix the cause in 'error', and keep every file in the data directory.",
	"the result of the consistency check can't be stored": "At a restart, the server may forget whether its data differs from the " +
		"majority's. Check the disk, and follow the steps that 'driftless cluster status' prints.",
	"the earlier backups are gone":       "Check that the destination is still mounted.",
	"the leader was lost repeatedly":     "Run 'driftless explain --cluster' to find the cause.",
	"this process was paused repeatedly": "Check for CPU limits and swapping.",
	"a backup can't be deleted":          "Check the server's permission to delete files at the destination.",
	"the flight recorder can't write": "Fix the cause in 'error', and keep every file in the data directory. Requests are not " +
		"affected.",
	"the admin port has failed": "Restart the server, because probes and scrapes fail until then.",
}
