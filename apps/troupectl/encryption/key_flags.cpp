#include "apps/troupectl/encryption/key_flags.hpp"

#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/encryption/age_header.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <functional>
#include <sstream>
#include <stdexcept>

namespace troupe::ctl {

namespace {

/// Keeps a header well below `age::max_header_bytes`.
constexpr std::size_t max_recipients = 1000;

[[noreturn]] void refuse_keys(const flag& which, const std::string& problem) {
  throw command_failed(exit_bad_arguments, fmt::format("--{}: {}", which.name, problem));
}

std::vector<std::string> key_arguments(const flag_values& flags, const flag& which) {
  if (!flags.given(which.name))
    return {};
  const auto& text = flags.text(which.name);
  if (age::mentions_private_key(text))
    refuse_keys(which, "a private key must not be on the command line; see --help");
  auto values = flags.list(which.name);
  // An unset shell variable must not turn off encryption, or drop a recipient.
  if (values.size() != static_cast<std::size_t>(std::ranges::count(text, ',')) + 1)
    refuse_keys(which, "a value is empty");
  return values;
}

std::string read_key_file(const flag& which, const std::string& path) {
  try {
    const auto bytes = read_small_file(path);
    if (!age::is_age_file(bytes) && !bytes.starts_with(age::armor_line))
      return decode_text(bytes);
  } catch (const std::runtime_error& error) {
    refuse_keys(which, fmt::format("cannot read {}: {}", go::quote(path), error.what()));
  }
  refuse_keys(which, fmt::format("{} is encrypted; use --{}=<(age --decrypt FILE)", go::quote(path),
                                 which.name));
}

/// Calls `add` with each line that is neither empty nor a comment.
void for_each_key(const flag& which, const std::string& path,
                  const std::function<void(std::string_view)>& add) {
  std::istringstream lines{read_key_file(which, path)};
  bool has_key = false;
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    line.erase(std::min(line.find('#'), line.size()));
    line.erase(line.find_last_not_of(" \t") + 1);
    line.erase(0, line.find_first_not_of(" \t"));
    if (line.empty())
      continue;
    try {
      add(line);
    } catch (const std::invalid_argument& error) {
      refuse_keys(which, fmt::format("line {} of {}: {}", number, go::quote(path), error.what()));
    }
    has_key = true;
  }
  if (!has_key)
    refuse_keys(which, go::quote(path) + " has no key");
}

bool is_inline_key(std::string_view value) {
  return value.starts_with("ssh-")
           ? value.contains(' ')
           : value.starts_with("age1") && value.find_first_of("./") == std::string_view::npos;
}

} // namespace

age::keyring keyring_of(const flag_values& flags) {
  age::keyring keys;
  auto& recipients = keys.recipients;
  const auto add_recipient = [&](std::string_view text) {
    recipients.push_back(age::parse_recipient(text));
  };
  for (const auto& value : key_arguments(flags, encrypt_to_flag)) {
    try {
      if (is_inline_key(value))
        add_recipient(value);
      else
        for_each_key(encrypt_to_flag, value, add_recipient);
    } catch (const std::invalid_argument& error) {
      refuse_keys(encrypt_to_flag, go::quote(value) + ": " + error.what());
    }
  }
  std::ranges::sort(recipients);
  recipients.erase(std::ranges::unique(recipients).begin(), recipients.end());
  if (recipients.size() > max_recipients)
    refuse_keys(encrypt_to_flag, fmt::format("there are more than {} keys", max_recipients));
  for (const auto& path : key_arguments(flags, identity_flag))
    for_each_key(identity_flag, path, [&](std::string_view text) {
      if (!age::is_unsupported_identity(text))
        keys.identities.push_back(age::parse_identity(text));
    });
  if (flags.given(identity_flag.name) && keys.identities.empty())
    refuse_keys(identity_flag,
                "no X25519 key found; post-quantum keys and age plugins are not supported");
  return keys;
}

} // namespace troupe::ctl
