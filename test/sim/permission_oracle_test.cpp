#include "actors/sim/checks/permission_oracle.hpp"
#include "messages/command.hpp"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::sim {
namespace {

/// The user u may read and write the key "a" from index 5 until the revocation at index 10.
class permission_oracle_test : public ::testing::Test {
protected:
  permission_oracle_test() {
    change(10, "role_revoke_permission { role: 'r' key: 'a' }");
    change(1, "user_add { name: 'u' }");
    change(2, "role_add { name: 'r' }");
    change(3, "user_grant_role { user: 'u' role: 'r' }");
    change(4, "role_grant_permission { name: 'r' perm { permType: READWRITE key: 'a' } }");
    change(5, "enable {}");
  }

  void commit(std::uint64_t index, command_kind kind, const std::string& body) {
    oracle.committed({.id = {term_t{1}, log_index{index}}, .payload = encode_command(kind, body)});
  }

  void change(std::uint64_t index, const std::string& text) {
    record::AuthCommand command;
    ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &command));
    commit(index, command_kind::auth, command.SerializeAsString());
  }

  /// A put of "a" that is committed at `index`.
  const operation& put_at(std::uint64_t index) {
    operations.push_back({.client = "c" + std::to_string(index),
                          .call = {.success = {{.kind = kv_request::type::put, .key = "a"}}}});
    commit(index, command_kind::put, oracle.invoked(operations.back(), "u", {}));
    return operations.back();
  }

  /// A successful read of "a" during the given log indexes.
  void read_during(std::uint64_t first, std::uint64_t last) {
    const operation read{.client = "r" + std::to_string(first),
                         .call = {.success = {{.key = "a"}}}};
    oracle.invoked(read, "u", log_index{first});
    oracle.returned(read, errc::none, log_index{last});
  }

  std::string violation() {
    return oracle.judge(operations).violation;
  }

  permission_oracle oracle;
  std::vector<operation> operations;
};

TEST_F(permission_oracle_test, rejects_a_write_that_succeeds_after_the_revocation) {
  oracle.returned(put_at(9), errc::none, log_index{20});
  oracle.returned(put_at(11), errc::permission_denied, log_index{20});
  EXPECT_EQ(violation(), "");
  oracle.returned(put_at(12), errc::none, log_index{20});
  EXPECT_NE(violation().find("succeeds without permission"), std::string::npos);
}

TEST_F(permission_oracle_test, rejects_a_denial_of_a_permitted_write) {
  oracle.returned(put_at(9), errc::permission_denied, log_index{20});
  EXPECT_NE(violation().find("is denied despite"), std::string::npos);
}

TEST_F(permission_oracle_test, rejects_a_denial_from_a_state_before_the_call) {
  const auto deny_during = [&](std::uint64_t first, std::uint64_t last) {
    const operation read{.client = "r" + std::to_string(last), .call = {.success = {{.key = "a"}}}};
    oracle.invoked(read, "u", log_index{first});
    oracle.returned(read, errc::permission_denied, log_index{last});
  };
  deny_during(6, 10);
  EXPECT_EQ(violation(), "");
  deny_during(6, 9);
  EXPECT_NE(violation().find("is denied despite"), std::string::npos);
}

TEST_F(permission_oracle_test, a_read_needs_permission_at_some_index_during_the_call) {
  read_during(9, 12);
  EXPECT_EQ(violation(), "");
  read_during(10, 12);
  EXPECT_NE(violation(), "");
}

TEST_F(permission_oracle_test, removes_forbidden_writes_of_unknown_outcome_from_the_history) {
  put_at(9);
  put_at(11);
  EXPECT_EQ(violation(), "");
  ASSERT_EQ(operations.size(), 1U);
  EXPECT_EQ(operations[0].client, "c9");
}

} // namespace
} // namespace troupe::sim
