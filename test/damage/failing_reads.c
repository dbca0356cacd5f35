// A preload library that fails I/O on table and blob files while the file $FAILING_READS_FLAG
// exists. If that is empty, all reads fail with EIO. Otherwise it has one of these lines:
//   read ERRNO NAME   reads of the files whose paths contain NAME fail: with ERRNO if they are
//                     direct, and otherwise with EIO, as the page cache reports it
//   write ERRNO SIZE  writes beyond SIZE bytes of a file fail

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

struct fault {
  char call[8];
  int error;
  char argument[256];
  char path[4096];
};

static int applies(const char* call, int descriptor, struct fault* found) {
  *found = (struct fault){.call = "read", .error = EIO};
  const char* flag = getenv("FAILING_READS_FLAG");
  FILE* file = flag != NULL ? fopen(flag, "re") : NULL;
  if (file == NULL)
    return 0;
  const int fields = fscanf(file, "%7s %d %255s", found->call, &found->error, found->argument);
  fclose(file);
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  return fields != 0 && strcmp(call, found->call) == 0
         && readlink(link, found->path, sizeof found->path - 1) > 0
         && (strstr(found->path, ".sst") != NULL || strstr(found->path, ".blob") != NULL);
}

ssize_t pread(int descriptor, void* into, size_t bytes, off_t offset) {
  struct fault fault;
  if (applies("read", descriptor, &fault) && strstr(fault.path, fault.argument) != NULL) {
    errno = (fcntl(descriptor, F_GETFL) & O_DIRECT) != 0 ? fault.error : EIO;
    return -1;
  }
  return syscall(SYS_pread64, descriptor, into, bytes, offset);
}

ssize_t pread64(int descriptor, void* into, size_t bytes, off64_t offset) {
  return pread(descriptor, into, bytes, offset);
}

ssize_t write(int descriptor, const void* from, size_t bytes) {
  struct fault fault;
  if (applies("write", descriptor, &fault)
      && lseek(descriptor, 0, SEEK_CUR) + (off_t)bytes > atol(fault.argument)) {
    errno = fault.error;
    return -1;
  }
  return syscall(SYS_write, descriptor, from, bytes);
}
