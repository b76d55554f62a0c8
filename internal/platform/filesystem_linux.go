package platform

import "golang.org/x/sys/unix"

// sharedFileSystems are those that several machines can mount at once, by the numbers of statfs(2).
var sharedFileSystems = map[uint32]string{
	unix.NFS_SUPER_MAGIC: "NFS", unix.SMB_SUPER_MAGIC: "SMB", unix.SMB2_SUPER_MAGIC: "SMB", unix.CIFS_SUPER_MAGIC: "SMB",
	unix.CEPH_SUPER_MAGIC: "CephFS", unix.V9FS_MAGIC: "9P", unix.AFS_SUPER_MAGIC: "AFS", unix.AFS_FS_MAGIC: "AFS",
	unix.OCFS2_SUPER_MAGIC: "OCFS2", 0x01161970: "GFS2", 0x0bd00bd0: "Lustre", 0x47504653: "GPFS",
	unix.FUSE_SUPER_MAGIC: "FUSE", // GlusterFS, sshfs, virtiofs, and mounts of object storage
}

// SharedFileSystem returns the kind of a directory's file system if other machines may have mounted it, too, or "".
func SharedFileSystem(directory string) string {
	var s unix.Statfs_t
	if unix.Statfs(directory, &s) != nil {
		return ""
	}
	return sharedFileSystems[uint32(s.Type)]
}
