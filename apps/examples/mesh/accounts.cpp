// Bank accounts as sharded entities. An account's money is the sum of the keys under bank/ID/: its
// balance, and the payments that it has not added yet. Balances start at 0 and may fall to -100.
// An account needs no compare-and-swap, because its guard makes it the only writer of its balance.
//
//   accounts --member 1|2|3    one of three real processes
//   accounts [--no-guard]      the lab; without the guard, a former owner creates or destroys money

#include "member_process.hpp"

#include <troupe/lab.hpp>

using namespace std::chrono_literals;
using std::to_string;
namespace kv = troupe::kv;
namespace lab = troupe::lab;

struct pay {
  std::string to;
  int amount = 0;
  TROUPE_LAB_FIELDS(pay, to, amount);
};

using account = caf::typed_actor<caf::replies_to<pay>::with<bool>>;
using ticking = caf::typed_actor<caf::reacts_to<caf::tick_atom>>;

account::behavior_type run_account(account::pointer self, troupe::ownership owner) {
  return {[=](const pay& order) {
    auto paid = self->make_response_promise<bool>();
    const auto folder = "bank/" + owner.id() + "/";
    const kv::range read{.keys = kv::prefix(folder), .limit = 100};
    owner.commit(self, kv::txn{}.then(read), [=](const kv::txn_result& found) mutable {
      kv::txn write;
      int balance = 0;
      for (const auto& entry : std::get<kv::range_result>(found.results[0]).entries) {
        balance += std::stoi(entry.value);
        if (entry.key != folder + "balance")
          write.then(kv::erase{entry.key});
      }
      if (order.amount <= 0 || order.amount > balance + 100)
        return void(paid.deliver(false));
      const auto payment = "bank/" + order.to + "/from-" + owner.id() + to_string(-found.revision);
      const auto author = " by owner " + to_string(owner.fencing_token());
      write.then(kv::put{folder + "balance", to_string(balance - order.amount) + author},
                 kv::put{payment, to_string(order.amount)});
      owner.commit(self, write, [=](const kv::txn_result&) mutable { paid.deliver(true); });
    });
    return paid;
  }};
}

// Hosts a share of the accounts, and orders random payments.
ticking::behavior_type run_branch(ticking::pointer self, environment here) {
  const auto accounts = here.mesh.host_entities("accounts", {.shards = 6}, run_account);
  self->send(self, caf::tick_atom_v);
  return {[=, count = 0](caf::tick_atom) mutable {
    const auto from = to_string(here.random() % 6);
    const pay order{to_string(here.random() % 6), 1 + static_cast<int>(here.random() % 20)};
    const auto label = "#" + to_string(++count) + " " + from + "." + to_string(order) + ": ";
    self->request(accounts[from], caf::infinite, order)
      .then([=](bool paid) { here.print(label + (paid ? "paid" : "declined")); },
            [=](const caf::error& failure) { here.print(label + kv::to_error(failure).what()); });
    self->delayed_send(self, 250ms, caf::tick_atom_v);
  }};
}

struct audit {
  int total = 0;
  int balances = 0;
  TROUPE_LAB_FIELDS(audit, total, balances);
};

ticking::behavior_type run_auditor(ticking::stateful_pointer<audit> self, lab::node<ticking> me) {
  const auto add_up = [=](const kv::range_result& bank) {
    self->state = {};
    for (const auto& entry : bank.entries) {
      self->state.total += std::stoi(entry.value);
      self->state.balances += entry.key.ends_with("balance") ? 1 : 0;
    }
  };
  me.every("audit", 1s, [=, store = lab::connect(me)] {
    self->request(store, caf::infinite, kv::range{kv::prefix("bank/")})
      .then(add_up, [](const caf::error&) {});
  });
  return {[](caf::tick_atom) {}};
}

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == std::string{"--member"})
    return run_member(argc, argv, run_branch);
  lab::experiment e{"accounts", {.recovery_period = 2s}};
  e.add_nodes("branch", 3,
              [](ticking::stateful_pointer<troupe::mesh_membership> self, lab::node<ticking> me) {
                const auto guards = me.enabled("no-guard") ? lab::fencing::off : lab::fencing::on;
                self->state = lab::join_mesh(me, {.ttl = 1s}, guards);
                return run_branch(
                  self, {self->state, std::minstd_rand{me.generator()()}, [](const auto&) {}});
              });
  e.add_nodes("auditor", 1, run_auditor, {.reliable = true});
  e.add_troupe();
  e.add_switch("no-guard", "Writes are not fenced.");
  e.always("money is conserved",
           [](const lab::world& w) { return w.count(&audit::total, 0) == 1; });
  e.sometimes("every account pays",
              [](const lab::world& w) { return w.count(&audit::balances, 6) == 1; });
  return e.main(argc, argv);
}
