#include "actors/net/port/url_parts.hpp"

#include <array>
#include <strings.h>
#include <sys/un.h>

namespace troupe {

bool url_parts::has_valid_socket_path() const {
  return !rest.empty() && rest.size() < sizeof(sockaddr_un::sun_path)
         && rest.find('\0') == std::string_view::npos;
}

std::optional<url_parts> split_url(std::string_view text, scheme_case allowed) {
  static constexpr std::array<url_parts, 6> schemes{{{"http://", false, false},
                                                     {"https://", false, true},
                                                     {"unix://", true, false},
                                                     {"unixs://", true, true},
                                                     {"unix:", true, false},
                                                     {"unixs:", true, true}}};
  for (const auto& scheme : schemes) {
    const auto size = scheme.prefix.size();
    if (text.starts_with(scheme.prefix)
        || (allowed == scheme_case::any
            && text.size() >= size
            // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): `size` bounds both.
            && strncasecmp(text.data(), scheme.prefix.data(), size) == 0))
      return url_parts{scheme.prefix, scheme.is_unix, scheme.tls, text.substr(size)};
  }
  return std::nullopt;
}

} // namespace troupe
