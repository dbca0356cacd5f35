#include "apps/troupectl/etcdctl/snapshot_input.hpp"

#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/encryption/age_cipher.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "storage/backup/backup_file.hpp"
#include "storage/fs/temporary_file.hpp"

#include <boost/algorithm/string/replace.hpp>

namespace troupe::ctl {

namespace {

/// Rethrows the current exception, with the user's name for the file `copy` in its text.
[[noreturn]] void rethrow_about(const std::string& path, const std::string& copy) try {
  rethrow_restore_error();
} catch (const command_failed& error) {
  throw command_failed(error.code,
                       boost::replace_first_copy(std::string{error.what()}, copy, path));
}

} // namespace

void with_plain_snapshot(const context& it, const std::string& path, restore_progress& shown,
                         const std::function<std::filesystem::path()>& place,
                         const std::function<void(const std::string&)>& read) try {
  const auto identities = keyring_of(it.flags()).identities;
  // The reader of the snapshot reports a missing file.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error))
    return read(path);
  const auto file = backup::open_file(path);
  std::string buffer(age::max_header_bytes, '\0');
  std::uint64_t done = 0;
  const auto next = [&] {
    const auto count = file.from(std::as_writable_bytes(std::span{buffer}));
    done += count;
    return std::string_view{buffer.data(), count};
  };
  const auto start = next();
  if (start.starts_with(age::armor_line))
    throw command_failed(exit_error,
                         path + " is an armored age file; decrypt it with 'age --decrypt' first");
  if (!age::is_age_file(start))
    return read(path);
  const auto header = age::parse_header(start);
  auto cipher = age::decryptor::open(header, identities);
  if (!cipher)
    throw command_failed(exit_error, path + " is encrypted"
                                       + (identities.empty() ? "" : " to another key")
                                       + "; run troupectl with --identity=FILE and its private "
                                         "key, or decrypt it with 'age --decrypt' first");
  auto copy = temporary_file::unnamed(std::filesystem::absolute(place()));
  copy.write(cipher->add(start.substr(header.size_bytes)));
  for (auto piece = next(); !piece.empty(); piece = next()) {
    copy.write(cipher->add(piece));
    shown.update("decrypted", done, file.bytes);
  }
  copy.write(cipher->finish());
  try {
    read(copy.path());
  } catch (...) {
    rethrow_about(path, copy.path());
  }
} catch (const age::corrupt_file& error) {
  throw command_failed(exit_error, path + " is corrupt: " + error.what());
}

} // namespace troupe::ctl
