#include "actors/client/recipes/resumable_watch.hpp"
#include "test/actors/client/recipes/recipe_fixture.hpp"

namespace troupe::clients {
namespace {

class resumable_watch_test : public recipe_fixture {
protected:
  using recipe_fixture::recipe_fixture;

  void start(std::int64_t revision, call_options options = {},
             requested_progress progress = requested_progress::verified) {
    const wire::watch_request request{"k", revision};
    watch = start_watch(
      client, request,
      {.on_response = [this](const wire::watch_response& response) { record(response); },
       .on_end =
         [this](const call_status& status, const wire::watch_response& canceled) {
           note("end " + status.message + canceled.cancel_reason);
           last_cancel = canceled;
         },
       .on_created = [this](const auto&) { note("created", false); },
       .on_interrupted = [this](const auto&) { note("interrupted", false); }},
      std::move(options), progress);
  }

  void record(const wire::watch_response& response) {
    EXPECT_FALSE(response.fragment);
    std::string text = "events";
    for (const auto& event : response.events)
      text += " " + std::to_string(event.current.mod_revision);
    note(response.events.empty() ? "progress " + std::to_string(response.header.revision) : text);
  }

  void note(const std::string& text, bool is_delivery = true) {
    (is_delivery ? seen : notices).push_back(text);
    if (!destroy_on.empty() && text.starts_with(destroy_on))
      watch.reset();
  }

  void send(const std::string& text) {
    respond<pb::WatchResponse>(stream(), text);
  }

  void create(std::int64_t revision) {
    send(header(revision) + "created: true");
  }

  void send_events(std::initializer_list<int> revisions, const std::string& more = {}) {
    auto text = header(1000) + more;
    for (const auto revision : revisions)
      text += " events { kv { key: 'k' mod_revision: " + std::to_string(revision) + " } }";
    send(text);
  }

  void refuse(const std::string& reason) {
    send("created: true canceled: true watch_id: -1 cancel_reason: '" + reason + "'");
  }

  /// Breaks the stream, and returns the start revision of the next one.
  std::int64_t reconnect() {
    end_and_await_retry(stream(), fake::broken_connection());
    return stream().request<pb::WatchRequest>().create_request().start_revision();
  }

  void request_progress_from(const std::string& version) {
    watch->request_progress();
    EXPECT_EQ(stream().requests.size(), 1u);
    respond<pb::StatusResponse>(call(), "version: '" + version + "'");
    EXPECT_TRUE(stream().request<pb::WatchRequest>(1).has_progress_request());
  }

  std::vector<std::string> seen, notices;
  std::string destroy_on;
  wire::watch_response last_cancel;
  std::unique_ptr<resumable_watch> watch;
};

TEST_F(resumable_watch_test, resumes_after_last_event_on_another_member) {
  start(5);
  EXPECT_TRUE(stream().headers.require_leader);
  create(1000);
  send_events({5, 7});
  EXPECT_EQ(reconnect(), 8);
  EXPECT_EQ(cluster.members[1]->streams.size(), 1u);
  create(1000);
  send_events({9});
  EXPECT_THAT(seen, ElementsAre("events 5 7", "events 9"));
  EXPECT_THAT(notices, ElementsAre("created", "interrupted", "created"));
}

TEST_F(resumable_watch_test, watch_from_now_starts_after_its_first_creation) {
  start(0);
  EXPECT_EQ(reconnect(), 0);
  create(10);
  EXPECT_EQ(reconnect(), 11);
  create(20);
  EXPECT_EQ(reconnect(), 11);
}

TEST_F(resumable_watch_test, lagging_member_does_not_move_position_back) {
  start(1);
  create(50);
  send_events({50});
  reconnect();
  create(40);
  send(header(41));
  send_events({49, 50});
  send_events({50, 51});
  EXPECT_THAT(seen, ElementsAre("events 50", "events 51"));
  EXPECT_EQ(watch->next_revision(), 52);
}

TEST_F(resumable_watch_test, keeps_future_start_revision) {
  start(100);
  create(10);
  send(header(20));
  EXPECT_EQ(reconnect(), 100);
  EXPECT_THAT(seen, IsEmpty());
}

TEST_F(resumable_watch_test, periodic_progress_advances_position) {
  start(5);
  create(10);
  send(header(30));
  EXPECT_THAT(seen, ElementsAre("progress 30"));
  EXPECT_EQ(reconnect(), 31);
}

TEST_F(resumable_watch_test, trusts_requested_progress_by_version_of_each_member) {
  start(5);
  std::int64_t revision = 10;
  for (const auto& [version, trusted] : {std::pair{"3.6.14", true},
                                         {"3.4.23", false},
                                         {"3.4.31", true},
                                         {"3.5.12", false},
                                         {"3.5.13", true},
                                         {"3.5", false},
                                         {"4.0.0-rc.1", true},
                                         {"", false}}) {
    create(revision);
    request_progress_from(version);
    send(header(++revision) + "watch_id: -1");
    EXPECT_EQ(reconnect() == revision + 1, trusted) << version;
  }
  EXPECT_EQ(cluster.members[0]->calls.size(), 4u);
}

TEST_F(resumable_watch_test, early_progress_of_old_etcd_does_not_overtake_events) {
  start(5);
  create(10);
  request_progress_from("3.4.23");
  send(header(10) + "watch_id: -1");
  send_events({6});
  watch->request_progress();
  EXPECT_THAT(calls(), IsEmpty());
  send(header(10) + "watch_id: -1");
  EXPECT_THAT(seen, ElementsAre("progress 4", "events 6", "progress 6"));
}

TEST_F(resumable_watch_test, two_probes_confirm_the_progress_of_old_etcd) {
  start(5);
  create(10);
  request_progress_from("3.4.23");
  send(header(10) + "watch_id: -1");
  EXPECT_EQ(stream().request<pb::WatchRequest>(2).create_request().start_revision(), -2);
  send("watch_id: 1 created: true");
  send("watch_id: 1 canceled: true compact_revision: -1");
  EXPECT_EQ(stream().request<pb::WatchRequest>(3).cancel_request().watch_id(), 1);
  send("watch_id: 1 canceled: true");
  send("watch_id: 2 created: true");
  EXPECT_THAT(seen, ElementsAre("progress 4"));
  send("watch_id: 2 canceled: true compact_revision: -1");
  EXPECT_THAT(seen, ElementsAre("progress 4", "progress 10"));
  EXPECT_EQ(reconnect(), 11);
}

TEST_F(resumable_watch_test, probes_confirm_progress_after_a_compaction_at_revision_zero) {
  start(5);
  create(10);
  request_progress_from("3.4.23");
  send(header(10) + "watch_id: -1");
  send("watch_id: 1 created: true");
  send("watch_id: 1");
  send("watch_id: 1 canceled: true");
  send("watch_id: 2 created: true");
  EXPECT_THAT(seen, ElementsAre("progress 4"));
  send("watch_id: 2");
  EXPECT_THAT(seen, ElementsAre("progress 4", "progress 10"));
}

TEST_F(resumable_watch_test, events_between_the_probes_void_the_progress_of_old_etcd) {
  start(5);
  create(10);
  request_progress_from("3.4.23");
  send(header(10) + "watch_id: -1");
  send("watch_id: 1 canceled: true compact_revision: -1");
  send_events({6});
  send("watch_id: 2 canceled: true compact_revision: -1");
  EXPECT_THAT(seen, ElementsAre("progress 4", "events 6"));
  EXPECT_EQ(reconnect(), 7);
}

TEST_F(resumable_watch_test, unverified_progress_is_delivered_but_not_resumed_from) {
  start(5, {}, requested_progress::unverified);
  watch->request_progress();
  EXPECT_EQ(stream().requests.size(), 1u);
  create(10);
  EXPECT_EQ(stream().requests.size(), 2u);
  send(header(10) + "watch_id: -1");
  EXPECT_THAT(seen, ElementsAre("progress 10"));
  EXPECT_EQ(reconnect(), 5);
}

TEST_F(resumable_watch_test, bounds_queued_progress_requests) {
  start(5, {}, requested_progress::unverified);
  create(10);
  for (int i = 0; i < 1000; ++i)
    watch->request_progress();
  EXPECT_EQ(stream().requests.size(), 65u);
  watch->request_progress();
  EXPECT_EQ(stream().requests.size(), 66u);
}

TEST_F(resumable_watch_test, delivers_only_whole_revisions_of_fragments) {
  start(1);
  create(10);
  send_events({2, 3}, "fragment: true");
  send_events({3}, "fragment: true");
  send_events({3, 4}, "fragment: true");
  send_events({4, 5});
  EXPECT_THAT(seen, ElementsAre("events 2", "events 3 3 3", "events 4 4 5"));
}

TEST_F(resumable_watch_test, drops_partial_revision_on_resume) {
  start(1);
  create(10);
  send_events({2, 3}, "fragment: true");
  EXPECT_EQ(reconnect(), 3);
  create(10);
  send_events({3, 3});
  EXPECT_THAT(seen, ElementsAre("events 2", "events 3 3"));
}

TEST_F(resumable_watch_test, retries_after_overload_and_no_leader) {
  start(1);
  for (const auto& status : {fake::status_for(errc::too_many_requests),
                             fake::status_for(errc::no_leader), call_status{}})
    end_and_await_retry(stream(), status);
  refuse("etcdserver: too many requests");
  await_attempt();
  create(1);
  EXPECT_THAT(seen, IsEmpty());
  EXPECT_EQ(notices.back(), "created");
}

TEST_F(resumable_watch_test, backs_off_to_one_attempt_per_second) {
  int attempts = 0;
  for (auto* member : cluster.members)
    member->on_request = [&](fake::server_call& attempt) {
      ++attempts;
      attempt.end(fake::broken_connection());
    };
  start(1);
  loop.advance(10s);
  EXPECT_EQ(attempts, 14);
}

TEST_F(resumable_watch_test, stays_paused_on_its_next_stream) {
  start(0);
  watch->pause();
  create(10);
  EXPECT_EQ(reconnect(), 11);
  create(12);
  send_events({12});
  EXPECT_TRUE(stream().paused);
  EXPECT_THAT(seen, IsEmpty());
  watch->resume();
  loop.run();
  EXPECT_THAT(seen, ElementsAre("events 12"));
}

TEST_F(resumable_watch_test, ends_on_compaction) {
  start(1);
  create(10);
  send("canceled: true compact_revision: 7");
  loop.advance(5s);
  EXPECT_THAT(seen, ElementsAre("end "));
  EXPECT_EQ(last_cancel.compact_revision, 7);
  EXPECT_THAT(streams(), IsEmpty());
  watch->pause();
  watch->request_progress();
}

TEST_F(resumable_watch_test, ends_on_refused_stream) {
  start(1);
  stream().end({grpc_code::unimplemented, "no watches"});
  loop.advance(5s);
  EXPECT_THAT(seen, ElementsAre("end no watches"));
  EXPECT_THAT(streams(), IsEmpty());
}

TEST_F(resumable_watch_test, ends_on_malformed_response) {
  start(1);
  stream().respond(blob{std::string{"\xff"}});
  loop.run();
  start(1);
  send_events({1});
  const auto end = "end " + connection::malformed_response().message;
  EXPECT_THAT(seen, ElementsAre(end, end));
}

TEST_F(resumable_watch_test, each_handler_may_destroy_the_watch) {
  for (const auto* handler : {"created", "events", "interrupted", "end"}) {
    destroy_on = handler;
    start(1);
    stream().respond(test::parse<pb::WatchResponse>("created: true"));
    if (!streams().empty())
      send_events({1});
    if (watch)
      end_and_await_retry(stream(), fake::broken_connection());
    if (watch)
      refuse("bad range");
    loop.advance(5s);
    EXPECT_EQ(watch, nullptr) << handler;
    EXPECT_THAT(streams(), IsEmpty()) << handler;
  }
}

class watch_with_user_test : public resumable_watch_test {
protected:
  watch_with_user_test() : resumable_watch_test{{.user = "alice", .password = "secret"}} {}

  void log_in(const std::string& token) {
    await_attempt();
    respond<pb::AuthenticateResponse>(call(), "token: '" + token + "'");
    EXPECT_EQ(stream().headers.token, token);
  }

  const std::string denied = "etcdserver: permission denied";
};

TEST_F(watch_with_user_test, logs_in_again_when_token_expires) {
  start(1);
  log_in("first");
  refuse("rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
  log_in("second");
  stream().end({grpc_code::unauthenticated, "etcdserver: invalid auth token"});
  log_in("third");
  create(1);
  EXPECT_THAT(seen, IsEmpty());
}

TEST_F(watch_with_user_test, gives_up_after_repeated_token_errors) {
  start(1);
  for (int i = 0; i < 11; ++i) {
    log_in("token" + std::to_string(i));
    refuse("etcdserver: invalid auth token");
  }
  EXPECT_THAT(seen, ElementsAre("end etcdserver: invalid auth token"));
}

TEST_F(watch_with_user_test, retries_denial_once_per_creation) {
  start(1);
  log_in("first");
  refuse(denied);
  log_in("second");
  create(1);
  refuse(denied);
  log_in("third");
  EXPECT_THAT(seen, IsEmpty());
  refuse(denied);
  EXPECT_THAT(seen, ElementsAre("end " + denied));
}

TEST_F(watch_with_user_test, reports_denial_if_next_login_fails) {
  start(1);
  log_in("first");
  refuse(denied);
  await_attempt();
  call().end({grpc_code::invalid_argument, "etcdserver: authentication failed"});
  loop.run();
  EXPECT_THAT(seen, ElementsAre("end " + denied));
}

TEST_F(watch_with_user_test, does_not_replace_token_of_caller) {
  start(1, {.token = "theirs"});
  EXPECT_EQ(stream().headers.token, "theirs");
  refuse(denied);
  EXPECT_THAT(seen, ElementsAre("end " + denied));
}

TEST_F(resumable_watch_test, watches_on_one_stream_resume_from_their_own_positions) {
  const std::vector<wire::watch_request> requests{{.start_revision = 20}, {.start_revision = 5}};
  watch = start_watches(
    client, requests,
    {.on_response = [this](const wire::watch_response& response) { record(response); },
     .on_end = [this](const auto&, const auto&) { note("end"); }});
  create(100);
  send_events({30});
  send(header(100) + "created: true watch_id: 1");
  send_events({7}, "watch_id: 1");
  EXPECT_EQ(watch->next_revision(), 8);
  EXPECT_EQ(reconnect(), 30) << "etcd may not have revision 31";
  EXPECT_EQ(stream().request<pb::WatchRequest>(1).create_request().start_revision(), 8);
  create(100);
  send_events({30});
  send_events({9}, "watch_id: 1");
  EXPECT_EQ(seen, (std::vector<std::string>{"events 30", "events 7", "end"}));
}

} // namespace
} // namespace troupe::clients
