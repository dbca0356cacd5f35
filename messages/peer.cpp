#include "messages/peer.hpp"

#include <cstdio>

namespace troupe {

std::string hex(member_id id) {
  char text[17];
  std::snprintf(text, sizeof text, "%llx", static_cast<unsigned long long>(id.value));
  return text;
}

std::string to_string(hello_refusal reason) {
  switch (reason) {
  case hello_refusal::none:
    return "none";
  case hello_refusal::other_protocol:
    return "the members speak different versions of the peer protocol";
  case hello_refusal::other_cluster:
    return "cluster ID mismatch";
  case hello_refusal::other_receiver:
    return "member ID mismatch: another member answers at this peer URL";
  case hello_refusal::bad_id:
    return "invalid member ID: the peer uses this member's ID, or none";
  case hello_refusal::removed:
    return "the member has been permanently removed from the cluster";
  case hello_refusal::older_boot:
    return "the member came back with an older data directory";
  case hello_refusal::second_process:
    return "a second process uses the member's identity";
  case hello_refusal::other_bootstrap:
    return "bootstrap ID mismatch: the members belong to two different clusters that were "
           "bootstrapped with the same configuration";
  case hello_refusal::older_release:
    return "the member's release is too old for this cluster";
  }
  return "unknown reason " + std::to_string(static_cast<unsigned>(reason));
}

} // namespace troupe
