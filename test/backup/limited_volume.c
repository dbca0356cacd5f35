// A preload library that makes every file system behave like an SMB share of another owner: files
// are open to all users, and there is no chmod, no hard link and no flag for rename.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fail_with(int error) {
  errno = error;
  return -1;
}

int fchmodat(int directory, const char* path, mode_t mode, int flags) {
  (void)mode, (void)flags;
  syscall(SYS_fchmodat, directory, path, 0777);
  return fail_with(EPERM);
}

int chmod(const char* path, mode_t mode) {
  return fchmodat(AT_FDCWD, path, mode, 0);
}

int fchmod(int descriptor, mode_t mode) {
  (void)mode;
  syscall(SYS_fchmod, descriptor, 0777);
  return fail_with(EPERM);
}

int link(const char* from, const char* to) {
  (void)from, (void)to;
  return fail_with(EPERM);
}

int renameat2(int from_directory, const char* from, int to_directory, const char* to,
              unsigned flags) {
  return flags == 0 ? renameat(from_directory, from, to_directory, to) : fail_with(EINVAL);
}
