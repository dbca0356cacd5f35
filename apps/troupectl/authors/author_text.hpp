#pragma once

#include "apps/troupectl/command.hpp"
#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/json_line.hpp"
#include "messages/proto/keys.pb.h"

#include <string>

namespace troupe::ctl {

inline std::string time_of(const troupepb::Author& author) {
  return author.time_ms() != 0 ? time_text(author.time_ms()) : "unknown";
}

/// Empty for an ordinary write.
inline std::string cause_of(const troupepb::Author& author) {
  if (author.cause() == troupepb::Author::WRITE)
    return {};
  return author.cause() == troupepb::Author::LEASE_EXPIRED ? "lease expired" : "lease revoked";
}

/// Returns for example "alice@10.0.0.7", "10.0.0.7", "alice (lease revoked)" or "-".
inline std::string author_text(context& it, const troupepb::Author& author) {
  auto text = it.shown(author.name());
  if (!author.address().empty())
    text += (text.empty() ? "" : "@") + it.shown(author.address());
  if (const auto cause = cause_of(author); !cause.empty())
    text += (text.empty() ? "(" : " (") + cause + ")";
  return text.empty() ? "-" : text;
}

/// Returns the known fields for a JSON object, each after a comma.
inline std::string author_json(context& it, const troupepb::Author& author) {
  std::string fields;
  if (author.time_ms() != 0)
    fields += R"(,"time":")" + time_of(author) + '"';
  if (!author.name().empty())
    fields += R"(,"author":)" + go::json_bytes(author.name(), it.form());
  if (!author.address().empty())
    fields += R"(,"address":)" + readable_json(author.address());
  if (const auto cause = cause_of(author); !cause.empty())
    fields += R"(,"cause":")" + cause + '"';
  return fields;
}

} // namespace troupe::ctl
