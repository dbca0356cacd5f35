#pragma once

#include "actors/auth/jwt.hpp"
#include "messages/auth.hpp"
#include "messages/proto/auth_record.pb.h"
#include "messages/rpc.hpp"
#include "storage/auth/auth_state.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace troupe::auth {

/// An auth command that needs bcrypt before it can be proposed: a login, a new user or a new
/// password.
struct password_job {
  call_id call;
  caller_ptr sender;
  /// The job is not started after this.
  time_point deadline = time_point::max();
  /// Without the password.
  record::AuthCommand command;
  /// In clear text; cleared by `run`.
  std::string password;

  // For a login.
  /// Without it or its hash, the login takes as long as a wrong password, and fails.
  std::shared_ptr<const user> account;
  /// See `login_cache::digest_of`.
  std::string digest;
  /// The password is known to be that of `account`, so `run` skips bcrypt.
  bool verified = false;
  /// The applied index, for a simple token.
  std::uint64_t applied_index = 0;
  /// Set by `run`.
  std::string token;
  std::int64_t signed_unix_seconds = 0;
  errc error = errc::none;
};

struct password_settings {
  std::uint32_t bcrypt_cost = 10;
  /// Null for simple tokens.
  std::shared_ptr<const jwt_codec> jwt;
};

/// Completes the job's command: hashes the password, or verifies it and makes the token. Takes tens
/// of milliseconds of CPU unless the job is `verified`.
void run(password_job& job, const password_settings& settings, std::int64_t unix_seconds);

} // namespace troupe::auth
