#include "actors/client/dial/tls_credentials.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/certificate_files.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <cctype>
#include <sys/stat.h>
#include <system_error>

namespace troupe::dial {

namespace {

/// Reports errors in etcdctl's wording.
std::string read_pem_file(const std::string& path) try {
  return read_small_file(path, 16);
} catch (const std::system_error& failure) {
  auto reason = failure.code().message();
  reason[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(reason[0])));
  const auto* action = failure.code() == std::errc::is_a_directory ? "read " : "open ";
  throw bad_tls_file(action + path + ": " + reason);
} catch (const std::range_error&) {
  throw bad_tls_file("read " + path + ": larger than 16 MiB");
}

/// Reads a file and parses it with one of the `tls::parse_` functions. `flag` precedes the path in
/// errors and warnings.
template <class Parser>
auto load_pem(const std::string& flag, const std::string& path, Parser parse,
              tls::warnings& warnings) {
  const auto source = flag + path + ": ";
  try {
    tls::warnings skipped;
    auto result = parse(read_pem_file(path), &skipped);
    for (const auto& each : skipped)
      warnings.push_back(source + each);
    return result;
  } catch (const tls::tls_error& error) {
    throw bad_tls_file(source + error.what());
  }
}

tls::certificate_list load_ca(const tls_flags& flags, tls::warnings& warnings) {
  if (flags.ca.empty())
    return {};
  return load_pem(flags.prefix + "cacert ", flags.ca, tls::parse_ca_bundle, warnings);
}

tls::key_pair load_identity(const tls_flags& flags, tls::warnings& warnings) {
  if (flags.certificate.empty() != flags.key.empty())
    throw bad_tls_file("KeyFile and CertFile must both be present[key: " + flags.key
                       + ", cert: " + flags.certificate + "]");
  if (flags.certificate.empty())
    return {};
  tls::key_pair own{load_pem(flags.prefix + "cert ", flags.certificate, tls::parse_chain, warnings),
                    load_pem(flags.prefix + "key ", flags.key, tls::parse_private_key, warnings)};
  if (!own.matches())
    throw bad_tls_file(flags.prefix + "key " + flags.key + " does not match " + flags.prefix
                       + "cert " + flags.certificate);
  return own;
}

tls::client_context load_context(const tls_flags& flags, tls::warnings& warnings,
                                 tls_credentials::expiry_times& expiries) try {
  const auto own = load_identity(flags, warnings);
  const auto ca = load_ca(flags, warnings);
  tls::client_context result{own, ca, flags.skip_verify};
  const auto expiry = [](const auto& each) { return tls::expiry_of(*each); };
  for (const auto& [file, list] : {std::pair{"certificate", &own.chain}, std::pair{"ca", &ca}})
    if (!list->empty())
      expiries[file] = expiry(std::ranges::min(*list, {}, expiry));
  return result;
} catch (const tls::tls_error& error) {
  throw bad_tls_file(flags.certificate.empty()
                       ? error.what()
                       : flags.prefix + "cert " + flags.certificate + ": " + error.what());
}

/// Returns nothing if a file is missing, or is a pipe, which can be read only once.
std::vector<std::int64_t> file_versions_of(const tls_flags& flags) {
  std::vector<std::int64_t> versions;
  for (const auto* path : {&flags.ca, &flags.certificate, &flags.key}) {
    if (path->empty())
      continue;
    struct stat file = {};
    if (::stat(path->c_str(), &file) != 0 || !S_ISREG(file.st_mode))
      return {};
    versions.insert(versions.end(), {static_cast<std::int64_t>(file.st_ino), file.st_size,
                                     file.st_ctim.tv_sec, file.st_ctim.tv_nsec});
  }
  return versions;
}

} // namespace

tls_credentials::tls_credentials(tls_flags flags)
    : flags_{std::move(flags)}, file_versions_{file_versions_of(flags_)},
      context_{load_context(flags_, warnings_, expiries_)} {}

tls::client_context tls_credentials::context() const {
  const std::lock_guard lock{mutex_};
  if (auto found = file_versions_of(flags_); !found.empty() && found != file_versions_) {
    try {
      tls::warnings skipped;
      context_ = load_context(flags_, skipped, expiries_);
      file_versions_ = std::move(found);
    } catch (const bad_tls_file& error) {
      log::warn("failed to reload the TLS files; using the previous ones",
                {{"error", error.what()}});
    }
  }
  return context_;
}

tls_credentials::expiry_times tls_credentials::expiries() const {
  context();
  const std::scoped_lock lock{mutex_};
  return expiries_;
}

std::shared_ptr<const tls_credentials> load_credentials(tls_flags flags) {
  auto result = std::make_shared<tls_credentials>(std::move(flags));
  for (const auto& warning : result->warnings())
    log::warn("ignored part of a TLS file", {{"error", warning}});
  return result;
}

} // namespace troupe::dial
