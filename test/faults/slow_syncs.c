// Runs a program whose fsync, fdatasync and O_DSYNC writes are delayed. It uses a seccomp filter,
// because Go programs bypass a preloaded library. Needs Linux 5.19.
//
// Usage: slow_syncs FILE PROGRAM [ARGUMENT...]
//
// FILE holds the delay in milliseconds. A change also applies to the calls that are waiting. Each
// delayed call appends a byte to FILE.count. The program keeps this process's id.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { max_waiting = 1024, poll_ms = 5 };

static int install_filter(void) {
  struct sock_filter code[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 3, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 2, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pwrite64, 1, 0),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  const struct sock_fprog program = {sizeof code / sizeof code[0], code};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  // As on a real disk, a signal does not interrupt the wait.
  const int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
}

/// Returns the number that follows `skipped` lines and `label` in a file, or 0.
static long read_number(const char* path, int skipped, size_t label, int base) {
  char line[128] = "";
  FILE* file = fopen(path, "r");
  if (file == NULL)
    return 0;
  while (fgets(line, sizeof line, file) != NULL && skipped-- > 0)
    continue;
  (void)fclose(file);
  return strtol(line + label, NULL, base);
}

static bool is_sync(const struct seccomp_notif* call) {
  char path[64];
  (void)snprintf(path, sizeof path, "/proc/%u/fdinfo/%llu", call->pid, call->data.args[0]);
  return call->data.nr != SYS_pwrite64 || (read_number(path, 1, sizeof "flags:", 8) & O_DSYNC) != 0;
}

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (now.tv_sec * 1000) + (now.tv_nsec / 1000000);
}

static void resume(int listener, __u64 id) {
  struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void supervise(int listener, const char* control) {
  static struct {
    __u64 id;
    long since;
  } waiting[max_waiting];
  char path[4096];
  (void)snprintf(path, sizeof path, "%s.count", control);
  const int count = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
  for (size_t first = 0, end = 0;;) {
    struct pollfd ready = {listener, end - first < max_waiting ? POLLIN : 0, 0};
    struct seccomp_notif call = {0};
    if (poll(&ready, 1, first == end ? -1 : poll_ms) > 0
        && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
      if (is_sync(&call) && write(count, "", 1) == 1) {
        waiting[end % max_waiting].id = call.id;
        waiting[end++ % max_waiting].since = now_ms();
      } else {
        resume(listener, call.id);
      }
    }
    const long due = first == end ? 0 : now_ms() - read_number(control, 0, 0, 10);
    for (; first != end && waiting[first % max_waiting].since <= due; ++first)
      resume(listener, waiting[first % max_waiting].id);
  }
}

int main(int argc, char** argv) {
  if (argc < 3) {
    (void)fputs("usage: slow_syncs FILE PROGRAM [ARGUMENT...]\n", stderr);
    return 2;
  }
  const int listener = install_filter();
  const pid_t child = listener < 0 ? -1 : fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, 9);
    setpgid(0, 0);
    supervise(listener, argv[1]);
  }
  if (child > 0)
    execvp(argv[2], argv + 2);
  perror("slow_syncs");
  return 1;
}
