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

} // namespace troupe::tls
