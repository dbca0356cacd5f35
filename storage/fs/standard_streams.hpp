#pragma once

#include <fcntl.h>
#include <unistd.h>

namespace troupe {

/// Opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise the next file or
/// socket would take its number, and receive whatever the process prints. Thread-safe.
inline void reserve_standard_streams() {
  int opened = 0;
  while (opened >= 0 && opened <= STDERR_FILENO)
    opened = ::open("/dev/null", O_RDWR);
  if (opened >= 0)
    ::close(opened);
}

} // namespace troupe
