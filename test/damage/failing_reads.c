// A preload library that fails reads of table and blob files with EIO, while the file
// $FAILING_READS_FLAG exists.

#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread(int descriptor, void* into, size_t bytes, off_t offset) {
  const char* flag = getenv("FAILING_READS_FLAG");
  char link[32];
  char path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (flag != NULL && access(flag, F_OK) == 0 && readlink(link, path, sizeof path - 1) > 0
      && (strstr(path, ".sst") != NULL || strstr(path, ".blob") != NULL)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, descriptor, into, bytes, offset);
}

ssize_t pread64(int descriptor, void* into, size_t bytes, off64_t offset) {
  return pread(descriptor, into, bytes, offset);
}
