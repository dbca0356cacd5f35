#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace troupe {

/// A new directory that is removed with its content.
class temporary_directory {
public:
  /// @throws std::system_error
  temporary_directory(const std::filesystem::path& parent, const std::string& name_prefix)
      : path_((parent / (name_prefix + "XXXXXX")).string()) {
    if (::mkdtemp(path_.data()) == nullptr)
      throw std::system_error{errno, std::generic_category(),
                              "failed to create a directory in " + parent.string()};
  }

  ~temporary_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  temporary_directory(const temporary_directory&) = delete;
  temporary_directory& operator=(const temporary_directory&) = delete;

  const std::string& path() const {
    return path_;
  }

private:
  std::string path_;
};

} // namespace troupe
