#include "apps/troupectl/scratch_file.hpp"

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe::ctl {

scratch_file::scratch_file(std::filesystem::path near) : directory_(std::move(near)) {
  while (!std::filesystem::is_directory(directory_))
    directory_ = directory_.parent_path();
  // Not every file system supports O_TMPFILE.
  auto name = (directory_ / ".troupectl-XXXXXX").string();
  descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
  if (descriptor_ < 0)
    fail(errno);
  ::unlink(name.c_str());
}

scratch_file::~scratch_file() {
  ::close(descriptor_);
}

void scratch_file::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto done = ::write(descriptor_, bytes.data(), bytes.size());
    if (done < 0 && errno == EINTR)
      continue;
    if (done <= 0)
      fail(done < 0 ? errno : EIO);
    bytes.remove_prefix(static_cast<std::size_t>(done));
  }
}

std::string scratch_file::path() const {
  return "/proc/self/fd/" + std::to_string(descriptor_);
}

void scratch_file::fail(int error) const {
  throw std::system_error{error, std::generic_category(),
                          "cannot write a temporary file in " + directory_.string()};
}

} // namespace troupe::ctl
