#include "actors/node/witness/witness_target.hpp"

#include "actors/net/port/url_parts.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/text/utf8.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>

namespace troupe {

namespace {

constexpr const char* witness_flag_prefix = "--witness-";

void require_setting(bool is_valid, const std::string& error) {
  if (!is_valid)
    throw launch_error{error};
}

std::string witness_key_of(const std::string& url) {
  require_setting(!url.contains('@'),
                  "--witness must not contain '@'; pass credentials with --witness-user and "
                  "--witness-password-file");
  const auto parts = split_url(url);
  require_setting(parts && !parts->is_unix && url.find_first_of("?#") == std::string::npos,
                  "--witness takes http or https URLs without a query or fragment, such as "
                  "https://host:2379/pairs/a");
  std::string key{parts->rest.substr(parts->authority().size())};
  require_setting(key.size() > 1,
                  "each URL of --witness needs a key as its path, as in https://host:2379/pairs/a");
  return key;
}

} // namespace

std::string read_witness_password(const std::string& path) try {
  auto password = parse_password(read_small_file(path));
  require_setting(is_utf8(password), "the first line is not UTF-8");
  return password;
} catch (const std::runtime_error& failure) {
  throw launch_error{"--witness-password-file " + path + ": " + failure.what()};
}

std::optional<witness_target> load_witness_target(const witness_config& config) try {
  const dial::tls_flags tls{.ca = config.ca_file,
                            .certificate = config.cert_file,
                            .key = config.key_file,
                            .prefix = witness_flag_prefix};
  if (config.urls.empty()) {
    require_setting(config.user.empty() && config.password_file.empty() && !tls.any(),
                    "the --witness-* flags need --witness");
    return std::nullopt;
  }
  witness_target target{.addresses = dial::parse_addresses(config.urls, false),
                        .key = witness_key_of(config.urls.front()),
                        .user = config.user,
                        .password_file = config.password_file,
                        .transport = {.tls_flag_prefix = witness_flag_prefix}};
  for (const auto& url : config.urls)
    require_setting(witness_key_of(url) == target.key,
                    "all URLs of --witness must have the same key as their path");
  for (const auto& address : target.addresses) {
    require_setting(address.is_well_formed(),
                    "each URL of --witness needs a host, and a port from 1 to 65535");
    require_setting(address.tls || !tls.any(),
                    "--witness has an http URL, which would not use the TLS files; use https");
  }
  require_setting(config.user.empty() == config.password_file.empty(),
                  "--witness-user and --witness-password-file must be set together");
  require_setting(is_utf8(config.user), "--witness-user must be UTF-8");
  require_setting(config.cert_file.empty() == config.key_file.empty(),
                  "--witness-cert-file and --witness-key-file must be set together");
  if (!config.user.empty())
    target.password = read_witness_password(config.password_file);
  if (std::ranges::any_of(target.addresses, &dial::address::tls))
    target.transport.credentials = dial::load_credentials(tls);
  return target;
} catch (const dial::bad_tls_file& failure) {
  throw launch_error{"cannot use a TLS file for --witness: "
                     + with_witness_flag_names(failure.what())};
}

std::string with_witness_flag_names(std::string error) {
  boost::replace_all(error, "--witness-cacert", "--witness-trusted-ca-file");
  boost::replace_all(error, "--witness-cert", "--witness-cert-file");
  boost::replace_all(error, "--witness-key", "--witness-key-file");
  return error;
}

} // namespace troupe
