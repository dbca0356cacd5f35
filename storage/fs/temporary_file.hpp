#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace troupe {

/// A file that is removed unless it is committed. All functions throw std::system_error.
class temporary_file {
public:
  /// Creates `path` for the owner alone, or overwrites what a killed process left there. Fails if
  /// another process is writing it.
  static temporary_file locked(const std::string& path);

  /// Creates a file without a name, so that even a killed process leaves nothing behind. It cannot
  /// be committed.
  /// @param near an absolute path on the wanted file system, which need not exist yet.
  static temporary_file unnamed(std::filesystem::path near);

  /// Takes over the open file `descriptor`, whose name is `path`.
  /// @param label starts the text of errors.
  temporary_file(int descriptor, std::string path, std::string label);

  ~temporary_file();

  temporary_file(const temporary_file&) = delete;
  temporary_file& operator=(const temporary_file&) = delete;

  /// A path by which this process can open the file until `commit`.
  std::string path() const;

  void write(std::string_view bytes);

  /// Syncs the file, renames it to `target`, which it replaces, and syncs the directory.
  void commit(const std::filesystem::path& target);

private:
  /// -1 after `commit`.
  int descriptor_;
  /// Empty if the file has no name.
  const std::string path_;
  const std::string label_;
};

} // namespace troupe
