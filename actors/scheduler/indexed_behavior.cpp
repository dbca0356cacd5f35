#include "actors/scheduler/indexed_behavior.hpp"

#include <caf/detail/behavior_impl.hpp>
#include <caf/make_counted.hpp>
#include <span>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe::inlining {

namespace {

class indexed_behavior final : public caf::detail::behavior_impl {
public:
  explicit indexed_behavior(pointer inner)
      : behavior_impl(inner->timeout()), inner_(std::move(inner)),
        // These members are protected, so they can only be named through this class.
        handlers_(*inner_.*&indexed_behavior::begin_, *inner_.*&indexed_behavior::end_) {}

  using behavior_impl::invoke;

  caf::match_case::result invoke(caf::detail::invoke_result_visitor& visitor,
                                 caf::type_erased_tuple& message) override {
    const auto* type = message.size() == 1 ? message.type(0).second : nullptr;
    // CAF's built-in types have no `type_info`. Among them are atoms, which match by value.
    if (type == nullptr)
      return inner_->invoke(visitor, message);
    for (const auto& [known, handler] : index_)
      if (known == type)
        return handler->invoke(visitor, message);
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
  pointer inner_;
  /// Empty if `inner_` combines other behaviors.
  std::span<caf::match_case_info> handlers_;
  /// Holds only types that have a handler.
  std::vector<std::pair<const std::type_info*, caf::match_case*>> index_;
};

} // namespace

caf::behavior indexed(const caf::behavior& handlers) {
  return caf::behavior{
    caf::behavior::impl_ptr{caf::make_counted<indexed_behavior>(handlers.as_behavior_impl())}};
}

} // namespace troupe::inlining
