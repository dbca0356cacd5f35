#include "actors/scheduler/indexed_behavior.hpp"
#include "test/support/deadlines.hpp"

#include <caf/all.hpp>
#include <gtest/gtest.h>

namespace troupe::inlining::testing {

template <int Number>
struct numbered {};

template <class Inspector, int Number>
auto inspect(Inspector& f, numbered<Number>&) {
  return f();
}

namespace {

/// Counts how often a behavior looks at the type of its one element.
template <class T>
struct counting_message : caf::detail::tuple_vals_impl<caf::type_erased_tuple, T> {
  caf::rtti_pair type(std::size_t) const noexcept override {
    ++type_checks;
    return caf::make_rtti_pair<T>();
  }

  mutable int type_checks = 0;
};

caf::behavior numbered_handlers() {
  return {[](numbered<1>) { return 1; },    [](numbered<2>, int) { return 20; },
          [](numbered<2>) { return 2; },    [](caf::get_atom) { return 30; },
          [](caf::put_atom) { return 40; }, [](numbered<3>) { return 3; }};
}

/// Returns the handler's result, or 0 if none matches.
template <class... Elements>
int result_of(caf::behavior& handlers, Elements... elements) {
  auto message = caf::make_message(elements...);
  const auto result = handlers(message);
  return result ? result->template get_as<int>(0) : 0;
}

TEST(indexed_behavior, selects_the_same_handler_as_caf) {
  auto handlers = indexed(nullptr, numbered_handlers());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(result_of(handlers, numbered<2>{}), 2);
    EXPECT_EQ(result_of(handlers, numbered<2>{}, 7), 20);
    EXPECT_EQ(result_of(handlers, numbered<1>{}), 1);
    EXPECT_EQ(result_of(handlers, caf::get_atom::value), 30);
    EXPECT_EQ(result_of(handlers, caf::put_atom::value), 40);
    EXPECT_EQ(result_of(handlers, numbered<4>{}), 0);
    EXPECT_EQ(result_of(handlers), 0);
  }
}

TEST(indexed_behavior, tries_only_one_handler_for_a_known_type) {
  auto handlers = indexed(nullptr, numbered_handlers());
  result_of(handlers, numbered<3>{});
  counting_message<numbered<3>> message;
  EXPECT_TRUE(handlers(message));
  EXPECT_EQ(message.type_checks, 2) << "one for the index, and the handler's own";
}

#ifndef __SANITIZE_THREAD__ // it cannot see the synchronization inside CAF

TEST(indexed_behavior, responds_as_caf_does) {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor caller{system};
  // For a function without arguments, CAF 0.17.6 dereferences a null pointer.
  const auto behavior = [](caf::event_based_actor* self, int /*unused*/) {
    return indexed(self, {[](numbered<1>) {}, [](numbered<2>) { return 2; }});
  };
  const auto actor = system.spawn(behavior, 0);
  for (int round = 0; round < 2; ++round) {
    caller->request(actor, test::patience(), numbered<1>{})
      .receive([] {}, [](const caf::error&) { ADD_FAILURE() << "a request got no response"; });
    caller->send(actor, numbered<1>{});
    caller->send(actor, numbered<2>{});
    caller->receive([](int result) { EXPECT_EQ(result, 2); },
                    caf::after(std::chrono::minutes{1}) >> [] { ADD_FAILURE() << "no result"; });
    EXPECT_FALSE(caller->has_next_message());
  }
}

#endif

} // namespace

} // namespace troupe::inlining::testing
