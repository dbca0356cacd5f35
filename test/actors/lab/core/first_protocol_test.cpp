// What a first protocol needs: the standard sum types, and a calm start.

#include <gtest/gtest.h>
#include <troupe/lab.hpp>

namespace troupe::lab::first_protocol {
namespace {

using namespace std::chrono_literals;

struct offer {
  std::optional<int> bid;
  std::vector<std::variant<int, std::string, std::optional<double>>> terms;
  bool operator==(const offer&) const = default;
  TROUPE_LAB_FIELDS(offer, bid, terms);
};

const offer full_offer{7, {1, "two", std::optional<double>{}}};

struct inbox {
  std::vector<offer> offers;
  std::optional<offer> saved;
  TROUPE_LAB_FIELDS(inbox, offers, saved);
};

using trader = caf::typed_actor<caf::reacts_to<offer>>;

/// Sends its offers once, and never again.
trader::behavior_type trade(trader::stateful_pointer<inbox> self, node<trader> me) {
  me.disk().save("last", std::optional{full_offer});
  self->state.saved = me.disk().load<std::optional<offer>>("last").value();
  me.set_timer("send", 100ms, [me] {
    me.broadcast(offer{});
    me.broadcast(full_offer);
  });
  return {[self](const offer& received) { self->state.offers.push_back(received); }};
}

bool has_traded(const world& w) {
  return w.count(&inbox::offers, {offer{}, full_offer}) == 2
         && w.count(&inbox::saved, full_offer) == 2;
}

TEST(lab_fields, optionals_and_variants_are_sent_saved_and_shown) {
  experiment e{"trade", {.faults = {}}};
  e.add_nodes("n", 2, trade);
  e.eventually("the offers arrive", has_traded);
  const auto result = e.run({.last_seed = 1});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_EQ(to_string(full_offer), R"(offer(bid=7, terms=[1, "two", none]))");
}

TEST(lab_faults, wait_for_the_setup_and_then_replay) {
  const auto define = [](bool waits) {
    experiment e{"trade"};
    e.add_nodes("n", 2, trade);
    if (waits)
      e.faults_after("set up", has_traded);
    e.always("the setup is not disturbed", [was_set_up = false](const world& w) mutable {
      was_set_up = was_set_up || has_traded(w);
      return was_set_up || w.now() < 110ms;
    });
    return e;
  };
  EXPECT_FALSE(define(false).run({.last_seed = 200, .shrink = false}).passed());
  auto e = define(true);
  const auto result = e.run({.last_seed = 200});
  EXPECT_TRUE(result.passed()) << result;
  e.always("no node crashes", [](const world& w) { return w.states<inbox>().size() == 2; });
  const auto early = e.run({.last_seed = 1, .script = "0 crash nodes=n1 lasts=50"});
  ASSERT_FALSE(early.passed());
  EXPECT_EQ(early.failure->property, "no node crashes");
  EXPECT_GT(early.failure->at, 100ms);
}

} // namespace
} // namespace troupe::lab::first_protocol
