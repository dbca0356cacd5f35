#pragma once

#include "messages/rpc.hpp"

#include <string>
#include <vector>

namespace troupe::lab::detail {

/// A message between a client and a member, as the trace shows it.
struct call_label {
  std::string text;
  bool background = false;
};

/// Appends a label such as "Put(key)". Flow control and the opening of a stream get none.
void add_labels(std::vector<call_label>& labels, const call_event& event);

/// Appends a label such as "PutResponse(revision=2)" for each message, and one for an error.
void add_labels(std::vector<call_label>& labels, rpc_method method, const rpc_answer& answer);

} // namespace troupe::lab::detail
