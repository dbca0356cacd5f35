#pragma once

#include "storage/auth/auth_store.hpp"
#include "storage/engine/memory_engine.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::test {

/// Enables auth with the users root and alice. Alice may read [a, c) and write [b, d).
inline const std::vector<std::string> root_and_alice = {
  "user_add { name: 'root' }",
  "user_grant_role { user: 'root' role: 'root' }",
  "user_add { name: 'alice' }",
  "role_add { name: 'app' }",
  "role_grant_permission { name: 'app' perm { permType: READ key: 'a' range_end: 'c' } }",
  "role_grant_permission { name: 'app' perm { permType: WRITE key: 'b' range_end: 'd' } }",
  "user_grant_role { user: 'alice' role: 'app' }",
  "enable {}"};

inline caller certificate_of(const std::string& user) {
  return {.proven_by = caller::proof::certificate, .user = user};
}

/// An auth store in memory.
struct memory_auth {
  /// @param command a troupe.record.AuthCommand in protobuf's text format.
  errc apply(const std::string& command) {
    return users.apply(parse<record::AuthCommand>(command));
  }

  void enable() {
    for (const auto& command : root_and_alice)
      ASSERT_EQ(apply(command), errc::none) << command;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  auth::auth_store users{store};
};

} // namespace troupe::test
