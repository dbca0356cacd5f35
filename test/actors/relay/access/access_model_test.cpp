// Random requests, permission changes and response orders, judged by the model upstream.

#include "test/actors/relay/access/access_fixture.hpp"

#include <random>

namespace troupe::relays {
namespace {

class access_model_test : public access_fixture, public testing::WithParamInterface<int> {
protected:
  access_model_test()
      : access_fixture({.max_checks_in_flight = 2, .max_batch_ranges = 4, .widen_from_ranges = 3}) {
  }

  struct stream {
    std::string token;
    range_list asked;
    range_list watched;
  };

  std::size_t below(std::size_t limit) {
    return random() % limit;
  }

  std::string random_text(std::size_t size) {
    std::string text;
    while (text.size() < size)
      text += "a\xff"[below(2)];
    return text;
  }

  mvcc::key_range random_range() {
    const auto text = random_text(1 + below(4));
    return below(2) == 0 ? key(text) : range_of_prefix(text);
  }

  std::string random_token() {
    return std::string(below(3), 't');
  }

  void change_permissions() {
    const auto token = random_token();
    has_tickets = below(3) != 0;
    token_ttl = std::chrono::seconds{below(3)};
    expired = {random_token() + 't'};
    if (token.empty())
      auth_enabled = below(4) != 0;
    else if (below(5) == 0)
      grants.erase(token);
    else
      grants[token] = {range_of_prefix(random_text(below(3))), random_range()};
  }

  void act_as_stream() {
    const holder_id id{last_holder - below(std::min<std::size_t>(last_holder, 8) + 1) + 1};
    const auto found = streams.find(id);
    if (id == holder_id{last_holder + 1}) {
      stream fresh{random_token(), {random_range(), random_range()}};
      streams[ask(fresh.token, fresh.asked)] = fresh;
    } else if (found == streams.end()) {
      return;
    } else if (auto& x = found->second; below(20) == 0) {
      core.close(id);
      streams.erase(found);
    } else if (below(3) == 0 && !x.watched.empty()) {
      core.release(id, {x.watched.back()});
      x.watched.pop_back();
    } else if (x.asked.empty()) {
      x.asked = {random_range(), random_range(), random_range()};
      ask_more(id, x.asked);
    }
  }

  /// Does what a session does. With `exact`, verdicts must be those of the model.
  void handle_updates(bool exact) {
    for (auto& [id, received] : std::exchange(updates, {}))
      for (const auto& update : received) {
        auto& x = streams.at(id);
        if (update.kind == update_kind::ended) {
          EXPECT_FALSE(exact);
          streams.erase(id);
        } else if (update.kind == update_kind::decided) {
          ASSERT_EQ(update.verdicts.size(), x.asked.size());
          for (std::size_t i = 0; i < x.asked.size(); ++i) {
            EXPECT_TRUE(!exact || update.verdicts[i] == judge(x.token, {x.asked[i]}));
            if (update.verdicts[i] == errc::none)
              x.watched.push_back(x.asked[i]);
          }
          x.asked.clear();
        } else {
          EXPECT_FALSE(exact);
          std::erase_if(x.watched, [&, id = id](const auto& range) {
            const bool hit = update.ranges.empty() || std::ranges::count(update.ranges, range) > 0;
            if (hit)
              core.release(id, {range});
            return hit;
          });
        }
      }
  }

  void run(bool with_changes) {
    for (int step = 0; step < 300; ++step) {
      const auto choice = below(100);
      if (choice < 3 && with_changes)
        change_permissions();
      else if (choice < 5 && with_changes)
        reachable = !reachable;
      else if (choice < 25)
        act_as_stream();
      else if (choice < 55 || in_flight.empty())
        tick();
      else
        answer(below(in_flight.size()));
      if (!with_changes && below(4) == 0)
        answer_all();
      handle_updates(!with_changes);
    }
  }

  std::mt19937 random{static_cast<unsigned>(GetParam())};
  std::map<holder_id, stream> streams;
};

TEST_P(access_model_test, only_permitted_watches_outlive_a_recheck) {
  for (int phase = 0; phase < 5; ++phase) {
    run(true);
    reachable = true;
    expired.clear();
    pass(std::chrono::seconds{6});
    handle_updates(false);
    for (const auto& [id, x] : streams) {
      EXPECT_EQ(x.asked, range_list{});
      for (const auto& range : x.watched)
        EXPECT_EQ(judge(x.token, {range}), errc::none);
    }
    run(false);
  }
  for (const auto& [id, x] : streams)
    core.close(id);
  pass(std::chrono::seconds{11});
  EXPECT_EQ(core.token_count(), 0U);
}

INSTANTIATE_TEST_SUITE_P(seeds, access_model_test, testing::Range(0, 20));

} // namespace
} // namespace troupe::relays
