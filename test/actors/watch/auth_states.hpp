#pragma once

#include "messages/proto/auth.pb.h"
#include "storage/auth/shared_auth_state.hpp"

#include <memory>
#include <string>
#include <utility>

namespace troupe::watch {

/// An auth state that a test changes. It starts with auth on, and the user alice may read [a, m).
class auth_states {
public:
  auth_states() {
    change([](auth::auth_state& state) {
      state.enabled = true;
      state.set_user("alice", {.roles = {"reader"}});
    });
    let_alice_read("a", "m");
  }

  static caller alice(caller::proof proven_by = caller::proof::simple_token) {
    return {.proven_by = proven_by, .user = "alice", .token_revision = 1};
  }

  template <class Edit>
  void change(const Edit& edit) {
    auto next = std::make_shared<auth::auth_state>(*shared->get());
    edit(*next);
    ++next->revision;
    shared->set(std::move(next));
  }

  /// Replaces alice's only permission.
  void let_alice_read(const std::string& key, const std::string& range_end) {
    change([&](auth::auth_state& state) {
      state.set_role("reader", {{authpb::Permission::READ, key, range_end}});
    });
  }

  void set_enabled(bool enabled) {
    change([=](auth::auth_state& state) { state.enabled = enabled; });
  }

  std::shared_ptr<auth::shared_auth_state> shared = std::make_shared<auth::shared_auth_state>();
};

} // namespace troupe::watch
