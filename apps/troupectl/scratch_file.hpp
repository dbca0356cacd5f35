#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace troupe::ctl {

/// A temporary file without a name, so that even a killed process leaves nothing behind. Throws
/// std::system_error.
class scratch_file {
public:
  /// Creates the file on the file system of `near`, an absolute path that need not exist yet.
  explicit scratch_file(std::filesystem::path near);
  ~scratch_file();

  scratch_file(const scratch_file&) = delete;
  scratch_file& operator=(const scratch_file&) = delete;

  void write(std::string_view bytes);

  /// A path by which this process can open the file.
  std::string path() const;

private:
  [[noreturn]] void fail(int error) const;

  std::filesystem::path directory_;
  int descriptor_ = -1;
};

} // namespace troupe::ctl
