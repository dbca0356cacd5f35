#pragma once

#include "apps/troupectl/command_line/flags.hpp"
#include "apps/troupectl/encryption/age_keys.hpp"

namespace troupe::ctl {

inline constexpr flag encrypt_to_flag{
  .name = "encrypt-to",
  .kind = flag_kind::list,
  .preset = "",
  .help = "Encrypt to an age public key (age1...), or to those in a file; can be repeated",
  .added = true};

inline constexpr flag identity_flag{
  .name = "identity",
  .kind = flag_kind::list,
  .preset = "",
  .help = "Path to a file with age private keys, to read an encrypted backup; can be repeated",
  .added = true};

/// Reads the keys of whichever of these flags are set. A file may be a pipe, so call this once.
/// @throws command_failed, whose text has no private key.
age::keyring keyring_of(const flag_values& flags);

} // namespace troupe::ctl
