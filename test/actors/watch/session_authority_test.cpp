#include "test/actors/watch/session_fixture.hpp"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::watch {
namespace {

/// The session core only tests whether there is an authority; its host calls it.
struct unused_authority final : watch_authority {
  std::unique_ptr<access_holder> open(credentials_v1, listener) override {
    return nullptr;
  }
};

class session_authority_test : public session_fixture {
protected:
  using ranges = std::vector<mvcc::key_range>;
  using lines = std::vector<std::string>;

  session_authority_test()
      : session_fixture(
          {.authority = std::make_shared<unused_authority>(), .max_deferred_bytes = 10'000}) {}

  static mvcc::key_range key(const std::string& name) {
    return mvcc::key_range::of(name, {});
  }

  static WatchRequest watch_of(const std::string& name, std::int64_t id = 0) {
    auto request = create(0, id);
    request.mutable_create_request()->set_key(name);
    return request;
  }

  ranges asked() {
    return take<request_access>().value_or(request_access{}).ranges;
  }

  void decide(std::vector<errc> verdicts) {
    core.on_access({.verdicts = std::move(verdicts)}, out);
  }

  /// Answers for the hub, and describes the responses to the client.
  lines responses() {
    for (bool more = true; more;) {
      if (take<enroll_watches>())
        registered();
      else if (take<end_watches>())
        core.on_dropped(100, term_t{7}, out);
      else
        more = false;
    }
    lines result;
    while (const auto x = answer())
      result.push_back((x->created() ? "created " : "canceled ") + std::to_string(x->watch_id())
                       + x->cancel_reason().substr(0, 34));
    return result;
  }
};

TEST_F(session_authority_test, creates_no_watcher_before_the_verdict) {
  send(watch_of("a"));
  EXPECT_EQ(asked(), ranges{key("a")});
  nothing_more();
  EXPECT_EQ(core.watches(), 0U);
  decide({errc::none});
  EXPECT_EQ(responses(), lines{"created 0"});
  EXPECT_EQ(out.released, ranges{});
}

TEST_F(session_authority_test, keeps_requests_in_order_behind_an_undecided_one) {
  send_all({watch_of("a", 1), watch_of("b", 2), cancel(1)});
  EXPECT_EQ(asked(), (ranges{key("a"), key("b")}));
  send_all({watch_of("c", 1), cancel(1)});
  nothing_more();
  decide({errc::none, errc::invalid_auth_token});
  EXPECT_EQ(responses(),
            (lines{"created 1", "created -1rpc error: code = Unauthenticated ", "canceled 1"}));
  EXPECT_EQ(asked(), ranges{key("c")});
  decide({errc::none});
  EXPECT_EQ(responses(), (lines{"created 1", "canceled 1"}));
  EXPECT_EQ(out.released, (ranges{key("a"), key("c")}));
}

TEST_F(session_authority_test, refuses_invalid_requests_without_asking) {
  auto empty = watch_of("b");
  empty.mutable_create_request()->set_range_end("a");
  send_all({create(-1), watch_of("a"), empty, create(-1), watch_of("z")});
  EXPECT_EQ(asked(), (ranges{key("a"), key("z")}));
  decide({errc::none, range_not_served});
  EXPECT_EQ(responses(), (lines{"created -1etcdserver: mvcc: required revisio", "created 0",
                                "created -1mvcc: watcher range is empty",
                                "created -1etcdserver: mvcc: required revisio",
                                "created -1relay: the watch range is outside "}));
}

TEST_F(session_authority_test, releases_the_grant_of_a_duplicate_watch_id) {
  send_all({watch_of("a", 1), watch_of("b", 1)});
  asked();
  decide({errc::none, errc::none});
  EXPECT_EQ(core.watches(), 1U);
  EXPECT_EQ(out.released, ranges{key("b")});
}

TEST_F(session_authority_test, cancels_and_releases_only_revoked_watches) {
  send_all({watch_of("a"), watch_of("b"), watch_of("a")});
  asked();
  decide({errc::none, errc::none, errc::none});
  responses();
  const auto revoked = access_update::what::revoked;
  core.on_access(
    {.kind = revoked, .ranges = {key("x"), key("a")}, .error = errc::permission_denied}, out);
  EXPECT_EQ(responses(), (lines{"canceled 0rpc error: code = PermissionDenied",
                                "canceled 2rpc error: code = PermissionDenied"}));
  core.on_access({.kind = revoked, .error = errc::user_empty}, out);
  EXPECT_EQ(responses(), lines{"canceled 1rpc error: code = InvalidArgument "});
  EXPECT_EQ(out.released, (ranges{key("a"), key("a"), key("b")}));
}

TEST_F(session_authority_test, ends_the_stream_when_the_authority_ends_it) {
  send(watch_of("a"));
  core.on_access({.kind = access_update::what::ended, .error = errc::unhealthy, .detail = "why"},
                 out);
  EXPECT_TRUE(out.over);
  ASSERT_EQ(answers().size(), 1U);
  EXPECT_EQ(answers()[0].error, errc::unhealthy);
  EXPECT_EQ(answers()[0].detail, "why");
}

TEST_F(session_authority_test, bounds_the_requests_that_wait_for_a_verdict) {
  send(watch_of("a"));
  send(watch_of(std::string(5'000, 'b')));
  EXPECT_FALSE(out.over);
  send(watch_of(std::string(5'000, 'c')));
  EXPECT_TRUE(out.over);
  EXPECT_EQ(answers().at(0).error, errc::too_many_requests);
}

TEST_F(session_authority_test, ignores_a_verdict_after_the_client_has_left) {
  send(watch_of("a"));
  asked();
  event(call_event::what::cancel);
  decide({errc::none});
  nothing_more();
}

} // namespace
} // namespace troupe::watch
