/* disks.h - Small in-memory file systems that a test can fill. They live in a private mount
 * namespace, so they disappear with the test and its children. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_DISKS_H
#define KTH_TESTS_INTEGRATION_HARNESS_DISKS_H

/* Moves this process into a mount namespace of its own; without root also into a user namespace, in which
 * it is root. Before the first thread. False: this machine does not let us. */
bool disks_enter(void);

/* Mounts a file system of @size (such as "40m") on the directory @path. Any error fails the
 * test. */
void disk_mount(const char *path, const char *size);

/* Tries to shrink such a disk to little more than its files need, so that disk_fill() has little to
 * write. disk_grow() restores its size. */
void disk_shrink(const char *path);
void disk_grow(const char *path, const char *size);
void disk_unmount(const char *path);

/* The same with btrfs, which copies on write, of 128 MiB in the file @image; what lies in it may take @quota ("60M").
 * False: this machine has no loop devices, or no btrfs; @why says so. */
bool disk_mount_quota(const char *path, const char *image, const char *quota, char why[256]);
void disk_quota(const char *path, const char *quota); /* "none": no more */

/* Takes all room that is left on it, and gives it back (nothing happens if none was taken). */
void disk_fill(const char *path);
void disk_drain(const char *path);

#endif
