// A later version of the program in messages_test.cpp. Its types have the same names there, and the
// same sizes, so this file must be a translation unit of its own.

#include "test/actors/mesh/other_version.hpp"

namespace troupe::test {
namespace {

struct transfer {
  int to = 0;
  int from = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, transfer& x) {
    return f(x.to, x.from);
  }
};

struct balance {
  float amount = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, balance& x) {
    return f(x.amount);
  }
};

using bank =
  caf::typed_actor<caf::replies_to<transfer>::with<int>,
                   caf::replies_to<caf::get_atom>::with<balance>, caf::replies_to<int>::with<int>>;

} // namespace

void host_other_version_of_bank(const mesh& host) {
  host.host_singleton("bank", [](bank::pointer, const ownership&) -> bank::behavior_type {
    return {[](const transfer& x) { return x.to; }, [](caf::get_atom) { return balance{1}; },
            [](int x) { return x; }};
  });
}

} // namespace troupe::test
