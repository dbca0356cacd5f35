#include "actors/net/tls/host_names.hpp"

#include "actors/net/tls/certificate_fields.hpp"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <locale>

namespace troupe::tls {

namespace {

/// Whether all labels are non-empty, start with no hyphen, and have only the usual characters.
bool is_host_name(std::string_view name) {
  char previous = '.';
  for (const char each : name) {
    if (!std::isalnum(each, std::locale::classic()) && each != '_'
        && (previous == '.' || (each != '.' && each != '-')))
      return false;
    previous = each;
  }
  return previous != '.';
}

bool matches_pattern(std::string_view host, std::string_view pattern) {
  const auto equal = [](std::string_view left, std::string_view right) {
    return boost::iequals(left, right, std::locale::classic());
  };
  const auto name = without_final_dot(host);
  if (!name.empty() && equal(host, pattern))
    return true;
  if (!is_host_name(name))
    return false;
  const auto dot = name.find('.');
  return pattern.starts_with("*.") && dot != std::string_view::npos
           ? equal(name.substr(dot), pattern.substr(1))
           : equal(name, pattern);
}

} // namespace

bool is_valid_for(const X509& certificate, const std::string& host) {
  const auto names = names_in(certificate);
  if (const auto address = canonical_address(host); !address.empty())
    return std::ranges::count(names.addresses, address) > 0;
  return std::ranges::any_of(names.hosts,
                             [&](const auto& each) { return matches_pattern(host, each); });
}

std::string legacy_match(X509& certificate, std::string host, host_source source) {
  const bool is_address = !canonical_address(host).empty();
  if (is_address && source == host_source::peer_url)
    return {};
  bool by_common_name = source != host_source::allowed_client;
  if (source == host_source::endpoint) {
    host.resize(without_final_dot(host).size());
    by_common_name = !is_address && X509_get_ext_by_NID(&certificate, NID_subject_alt_name, -1) < 0;
    for (const auto& each : names_in(certificate).hosts)
      if (!is_address && matches_pattern(host, without_final_dot(each)))
        return host;
  }
  const unsigned flags =
    (is_address ? X509_CHECK_FLAG_NO_WILDCARDS : X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS)
    | (by_common_name ? 0U : X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  char* matched = nullptr;
  if (X509_check_host(&certificate, host.c_str(), host.size(), flags, &matched) != 1
      || matched == nullptr)
    return {};
  std::string result = host.starts_with('.') ? matched : host;
  OPENSSL_free(matched);
  return result;
}

} // namespace troupe::tls
