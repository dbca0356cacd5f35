#include "actors/scheduler/indexed_behavior.hpp"

#include <caf/detail/behavior_impl.hpp>
#include <caf/local_actor.hpp>
#include <caf/make_counted.hpp>
#include <span>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe::inlining {

namespace {

/// For a one-way message: passes every result on but the empty one, which CAF would drop later.
class one_way_visitor final : public caf::detail::invoke_result_visitor {
public:
  explicit one_way_visitor(invoke_result_visitor& next) : next_(next) {}

  void operator()() override {
    next_();
  }

  void operator()(caf::error& result) override {
    next_(result);
  }

  void operator()(caf::message& result) override {
    if (result.cvals() != nullptr)
      next_(result);
  }

  void operator()(const caf::none_t& result) override {
    next_(result);
  }

private:
  invoke_result_visitor& next_;
};

class indexed_behavior final : public caf::detail::behavior_impl {
public:
  indexed_behavior(caf::local_actor* self, pointer inner)
      : behavior_impl(inner->timeout()), self_(self), inner_(std::move(inner)),
        // These members are protected, so they can only be named through this class.
        handlers_(*inner_.*&indexed_behavior::begin_, *inner_.*&indexed_behavior::end_) {}

  using behavior_impl::invoke;

  caf::match_case::result invoke(caf::detail::invoke_result_visitor& visitor,
                                 caf::type_erased_tuple& message) override {
    const auto* type = message.size() == 1 ? message.type(0).second : nullptr;
    // CAF's built-in types have no `type_info`. Among them are atoms, which match by value.
    if (type == nullptr)
      return inner_->invoke(visitor, message);
    for (const auto& [known, handler] : index_) {
      if (known != type)
        continue;
      if (self_ == nullptr || !self_->current_message_id().is_async())
        return handler->invoke(visitor, message);
      one_way_visitor filter{visitor};
      return handler->invoke(filter, message);
    }
    for (const auto& handler : handlers_) {
      if (const auto result = handler.ptr->invoke(visitor, message);
          result != caf::match_case::no_match) {
        index_.emplace_back(type, handler.ptr);
        return result;
      }
    }
    return inner_->invoke(visitor, message);
  }

  void handle_timeout() override {
    inner_->handle_timeout();
  }

private:
  caf::local_actor* self_;
  pointer inner_;
  /// Empty if `inner_` combines other behaviors.
  std::span<caf::match_case_info> handlers_;
  /// Holds only types that have a handler.
  std::vector<std::pair<const std::type_info*, caf::match_case*>> index_;
};

} // namespace

caf::behavior indexed(caf::local_actor* self, const caf::behavior& handlers) {
  return caf::behavior{caf::behavior::impl_ptr{
    caf::make_counted<indexed_behavior>(self, handlers.as_behavior_impl())}};
}

} // namespace troupe::inlining
