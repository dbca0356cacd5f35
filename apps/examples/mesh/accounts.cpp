// Bank accounts as durable entities. Balances start at 0 and may fall to -100. A payment is saved
// with its payer, whose reminder repeats it until the payee has saved it too.
//
//   accounts --member 1|2|3    one of three real processes
//   accounts [--no-guard]      the lab; without the guard, a former owner creates money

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

struct deposit {
  std::string from;
  int total = 0;
  TROUPE_LAB_FIELDS(deposit, from, total);
};

using account = caf::typed_actor<caf::replies_to<pay>::with<bool>, caf::reacts_to<deposit>,
                                 caf::reacts_to<troupe::reminder>>;
using ticking = caf::typed_actor<caf::reacts_to<caf::tick_atom>>;

struct books {
  int balance = 0;
  /// The totals by the other account, with which a repeated deposit adds nothing.
  std::map<std::string, int> paid, received;
};

account::behavior_type run_account(account::pointer self, troupe::durable<books> me) {
  return {[=](const pay& order) {
            if (order.amount <= 0 || order.amount > me->balance + 100)
              return false;
            me->balance -= order.amount;
            me->paid[order.to] += order.amount;
            me.remind(order.to, 0ms);
            return true;
          },
          [=](const deposit& payment) {
            const int added = std::max(payment.total - me->received[payment.from], 0);
            me->received[payment.from] += added;
            me->balance += added;
          },
          [=](const troupe::reminder& due) {
            return self->delegate(me.mesh().entities<account>("accounts")[due.name],
                                  deposit{me.id(), me->paid[due.name]});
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
  int created = 0; // Received, but never paid.
  int accounts = 0;
  TROUPE_LAB_FIELDS(audit, created, accounts);
};

ticking::behavior_type run_auditor(ticking::stateful_pointer<audit> self, lab::node<ticking> me) {
  const std::string prefix = "mesh/state/8:accounts/";
  const auto add_up = [=](const kv::range_result& stored) {
    std::map<std::string, books> bank;
    for (const auto& entry : stored.entries)
      bank[entry.key.substr(prefix.size())] = troupe::decode_state<books>(entry.value);
    self->state = {.accounts = static_cast<int>(bank.size())};
    for (const auto& [payee, own] : bank)
      for (const auto& [payer, total] : own.received)
        self->state.created += std::max(total - bank[payer].paid[payee], 0);
  };
  me.every("audit", 1s, [=, store = lab::connect(me)] {
    self->request(store, caf::infinite, kv::range{kv::prefix(prefix)})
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
           [](const lab::world& w) { return w.count(&audit::created, 0) == 1; });
  e.sometimes("every account is in use",
              [](const lab::world& w) { return w.count(&audit::accounts, 6) == 1; });
  return e.main(argc, argv);
}
