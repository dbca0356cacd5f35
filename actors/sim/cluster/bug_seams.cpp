#include "actors/sim/cluster/bug_seams.hpp"

#include "messages/command.hpp"
#include "messages/proto/auth_record.pb.h"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"

#include <algorithm>
#include <caf/send.hpp>
#include <chrono>
#include <functional>
#include <random>
#include <utility>
#include <vector>

namespace troupe::sim {

namespace {

/// Answers for storage before it has written.
raft::storage_handle::behavior_type hasty_storage(raft::storage_handle::pointer self,
                                                  const core_actors& core, planted_bug bug) {
  self->link_to(core.member);
  return {
    [=, member = core.member, real = core.storage,
     last = std::make_shared<entry_id>()](const persist& batch) {
      if (!batch.entries.empty())
        *last = batch.entries.back().id;
      if (batch.entries.empty() == (bug == planted_bug::vote_before_durable))
        caf::anon_send(member, persisted{batch.batch, *last});
      caf::anon_send(real, batch);
    },
    [=, real = core.storage](const release_log& done) { caf::anon_send(real, done); },
    [=, real = core.storage](const read_log& wanted) { caf::anon_send(real, wanted); },
  };
}

/// Applies entries when they are written, and not again when they are committed.
struct eager_commits {
  raft::applier_handle applier;
  /// 0: the applier has had nothing yet.
  log_index delivered;

  void deliver(std::vector<entry> entries) {
    std::erase_if(entries, [&](const entry& x) { return x.id.index <= delivered; });
    if (entries.empty())
      return;
    delivered = entries.back().id.index;
    caf::anon_send(applier, committed{std::move(entries)});
  }
};

raft::storage_handle::behavior_type eager_storage(raft::storage_handle::pointer self,
                                                  const core_actors& core,
                                                  const std::shared_ptr<eager_commits>& eager) {
  self->link_to(core.member);
  return {
    [=, real = core.storage](const persist& batch) {
      caf::anon_send(real, batch);
      if (!batch.entries.empty() && eager->delivered != log_index{}
          && batch.entries.front().id.index == eager->delivered + 1)
        eager->deliver(batch.entries);
    },
    [=, real = core.storage](const release_log& done) { caf::anon_send(real, done); },
    [=, real = core.storage](const read_log& wanted) { caf::anon_send(real, wanted); },
  };
}

raft::applier_handle::behavior_type eager_applier(raft::applier_handle::pointer self,
                                                  const core_actors& core,
                                                  const std::shared_ptr<eager_commits>& eager) {
  self->link_to(core.member);
  return {
    [=](const committed& news) { eager->deliver(news.entries); },
    [=, real = core.applier](const propose_refused& refused) { caf::anon_send(real, refused); },
  };
}

/// Makes a command look as if the node itself had sent it.
blob as_trusted(const blob& payload) {
  auto what = decode_command(payload).value();
  if (what.kind == command_kind::with_stamp) {
    const auto stamp = unwrap_with_stamp(what);
    return encode_with_stamp(stamp.view(), as_trusted(encode_command(what.kind, what.body.view())));
  }
  if (what.kind != command_kind::with_caller)
    return payload;
  caller sender;
  auth::unwrap_with_caller(what, sender);
  sender.proven_by = caller::proof::trusted;
  return auth::encode_with_caller(sender, what.kind, what.body.view());
}

blob without_verdicts(const blob& payload) {
  return decode_command(payload).value().kind == command_kind::quota_verdicts
           ? encode_command(command_kind::quota_verdicts, {})
           : payload;
}

/// Drops the stamp of a transaction.
blob without_txn_stamp(const blob& payload) {
  auto what = decode_command(payload).value();
  if (what.kind != command_kind::with_stamp)
    return payload;
  unwrap_with_stamp(what);
  const auto inner = encode_command(what.kind, what.body.view());
  apply::unwrap(what);
  return what.kind == command_kind::txn ? inner : payload;
}

blob without_token(const blob& payload) {
  auto what = decode_command(payload).value();
  const auto sender = apply::unwrap(what).sender.value_or(caller{});
  if (what.kind != command_kind::auth)
    return payload;
  auto change = apply::parse<record::AuthCommand>(what);
  if (change.has_login())
    change.mutable_login()->clear_token_fingerprint();
  return auth::encode_with_caller(sender, what.kind, change.SerializeAsString());
}

/// Passes each command of the first `batches` after a start through `edit`.
raft::applier_handle::behavior_type editing_applier(raft::applier_handle::pointer self,
                                                    const core_actors& core,
                                                    const std::function<void(entry&)>& edit,
                                                    std::size_t batches) {
  self->link_to(core.member);
  return {
    [=, real = core.applier, seen = std::size_t{0}](committed& news) mutable {
      const bool edits = seen++ < batches;
      for (auto& each : news.entries)
        if (edits && each.kind == entry_kind::command)
          edit(each);
      caf::anon_send(real, std::move(news));
    },
    [=, real = core.applier](const propose_refused& refused) { caf::anon_send(real, refused); },
  };
}

/// Reads run as if the node itself had sent them.
service::read_sink::behavior_type trusting_reader(service::read_sink::pointer self,
                                                  const service::read_sink& real) {
  self->link_to(real);
  return {
    [=](read_batch& batch) {
      for (auto& each : batch.calls)
        each.sender = std::make_shared<caller>(caller{caller::proof::trusted});
      caf::anon_send(real, std::move(batch));
    },
    [=](const read_stream_event& event) { caf::anon_send(real, event); },
  };
}

/// Reads do not wait for the applier.
raft::read_client_handle::behavior_type impatient_reads(raft::read_client_handle::pointer self,
                                                        const core_actors& core) {
  self->link_to(core.member);
  return {[=, real = core.service](read_index_reply reply) {
    reply.index = {};
    caf::anon_send(real, reply);
  }};
}

/// A clock that people set: every three seconds it is a second ahead.
class calendar final : public clock {
public:
  explicit calendar(std::shared_ptr<const clock> sound) : sound_(std::move(sound)) {}

  time_point now() const override {
    using namespace std::chrono_literals;
    const auto passed = sound_->now().time_since_epoch();
    return time_point{passed + passed / 3s * 1s};
  }

  std::int64_t unix_seconds() const override {
    return sound_->unix_seconds();
  }

private:
  std::shared_ptr<const clock> sound_;
};

/// Whom a seam learns of only after it was made.
struct late_handles {
  raft::read_client_handle reader;
};

/// What the service and the lease manager need of member.
using hasty_member = service::proposal_sink::extend<caf::reacts_to<lease_letter>>;

/// A leader that answers every read round at once.
hasty_member::behavior_type hasty_reads(hasty_member::pointer self,
                                        const raft::member_actor& member,
                                        const std::shared_ptr<late_handles>& known) {
  self->link_to(member);
  return {
    [=](propose& request) { caf::anon_send(member, std::move(request)); },
    [=](const read_index_request& request) {
      self->request(member, caf::infinite, get_raft_status{})
        .then(
          [=](const raft_status& status) {
            if (status.role == raft_role::leader)
              caf::anon_send(known->reader,
                             read_index_reply{request.round, errc::none, status.commit});
            else
              caf::anon_send(member, request);
          },
          [](const caf::error&) {});
    },
    [=](const transfer_leadership& request) { caf::anon_send(member, request); },
    [=](lease_letter& letter) { caf::anon_send(member, std::move(letter)); },
  };
}

/// One proposal in four that ends leases is lost.
hasty_member::behavior_type losing_expiries(hasty_member::pointer self,
                                            const raft::member_actor& member, std::uint64_t seed) {
  self->link_to(member);
  return {
    [=, random = std::make_shared<std::mt19937_64>(seed)](propose& request) {
      std::erase_if(request.proposals, [&](const proposal& each) {
        auto what = decode_command(each.payload);
        if (what)
          apply::unwrap(*what);
        return what && what->kind == command_kind::lease_expiry && (*random)() % 4 == 0;
      });
      caf::anon_send(member, std::move(request));
    },
    [=](const read_index_request& request) { caf::anon_send(member, request); },
    [=](const transfer_leadership& request) { caf::anon_send(member, request); },
    [=](lease_letter& letter) { caf::anon_send(member, std::move(letter)); },
  };
}

service::proposal_sink::behavior_type echo(service::proposal_sink::pointer self,
                                           const raft::member_actor& member, std::uint64_t seed) {
  self->link_to(member);
  return {
    [=, random = std::make_shared<std::mt19937_64>(seed)](const propose& request) {
      caf::anon_send(member, request);
      if ((*random)() % 20 == 0)
        caf::anon_send(member, request);
    },
    [=](const read_index_request& request) { caf::anon_send(member, request); },
    [=](const transfer_leadership& request) { caf::anon_send(member, request); },
  };
}

using member_and_applier =
  service::proposal_sink::extend<caf::reacts_to<await_applied>, caf::reacts_to<raft_status>>;

/// Breaks the rules for repeating a write. One actor keeps a proposal behind its registration.
member_and_applier::behavior_type wrong_repeats(member_and_applier::pointer self,
                                                const core_actors& core, planted_bug bug) {
  self->link_to(core.member);
  const auto member = core.member;
  const auto applier = core.applier;
  const auto counters = std::make_shared<std::vector<std::uint64_t>>();
  return {
    [=](propose& request) {
      std::erase_if(request.proposals, [=](const proposal& each) {
        return bug == planted_bug::skip_barrier && each.kind == entry_kind::term_start;
      });
      caf::anon_send(member, std::move(request));
    },
    [=](const read_index_request& request) { caf::anon_send(member, request); },
    [=](const transfer_leadership& request) { caf::anon_send(member, request); },
    [=](await_applied& awaited) {
      for (auto& each : awaited.calls) {
        counters->push_back(each.counter);
        each.is_bound &= bug != planted_bug::give_up_at_election;
      }
      caf::anon_send(applier, std::move(awaited));
    },
    [=](const raft_status& status) {
      caf::anon_send(applier, status);
      if (bug == planted_bug::repeat_at_election)
        caf::anon_send(applier,
                       propose_refused{std::exchange(*counters, {}), errc::leader_changed});
    },
  };
}

} // namespace

void plant(planted_bug bug, const raft::peer_message& arriving, const core_actors& core,
           const storage::raft_log& disk) {
  const auto* rpc = std::get_if<append>(&arriving);
  if (bug != planted_bug::cut_by_old_append || !rpc || rpc->entries.empty())
    return;
  const auto last = rpc->entries.back().id;
  const bool is_old = rpc->entries.front().id.index > disk.before_first().index
                      && last.index < disk.last().index && disk.term_of(last.index) == last.term;
  // Storage cuts the log where it is to write an entry that it has.
  if (is_old)
    caf::anon_send(core.storage, persist{.entries = {rpc->entries.back()}});
}

void plant(planted_bug bug, simulated_disk& disk) {
  if (bug == planted_bug::skip_sync)
    disk.skip_syncs(25);
  if (bug == planted_bug::skip_directory_sync)
    disk.skip_directory_syncs();
  if (bug == planted_bug::swallow_sync_error)
    disk.swallow_sync_errors();
}

void plant(planted_bug bug, opened_data& data) {
  if (bug == planted_bug::forget_vote)
    data.hard.voted_for = {};
  if (bug == planted_bug::forget_boot)
    data.hard.boot = {1};
}

std::shared_ptr<const clock> clock_of(planted_bug bug, std::shared_ptr<const clock> sound) {
  if (bug == planted_bug::wrong_clock)
    return std::make_shared<calendar>(std::move(sound));
  return sound;
}

core_seams seams_of(planted_bug bug, caf::actor_system& system, std::uint64_t seed) {
  core_seams seams;
  const auto edit_commands = [&](const std::function<void(entry&)>& edit,
                                 std::size_t batches = SIZE_MAX) {
    seams.around_member = [=, &system](const core_actors& core, raft::handles& known) {
      known.applier = system.spawn(editing_applier, core, edit, batches);
    };
  };
  switch (bug) {
  case planted_bug::vote_before_durable:
  case planted_bug::ack_before_durable:
    seams.around_member = [=, &system](const core_actors& core, raft::handles& known) {
      known.storage = system.spawn(hasty_storage, core, bug);
    };
    break;
  case planted_bug::read_without_round: {
    auto late = std::make_shared<late_handles>();
    seams.around_service = [=, &system](const core_actors& core, service::service_peers& known) {
      known.member = system.spawn(hasty_reads, core.member, late);
    };
    seams.around_member = [=](const core_actors& core, raft::handles&) {
      late->reader = core.service;
    };
    break;
  }
  case planted_bug::lease_without_round: {
    auto late = std::make_shared<late_handles>();
    seams.around_leases = [=, &system](const core_actors& core, lease::manager_peers& known) {
      known.member = system.spawn(hasty_reads, core.member, late);
    };
    seams.around_member = [=](const core_actors& core, raft::handles&) {
      late->reader = core.leases;
    };
    break;
  }
  case planted_bug::lose_expiry:
    seams.around_leases = [=, &system](const core_actors& core, lease::manager_peers& known) {
      known.member = system.spawn(losing_expiries, core.member, seed);
    };
    break;
  case planted_bug::duplicate_proposal:
    seams.around_service = [=, &system](const core_actors& core, service::service_peers& known) {
      known.member = system.spawn(echo, core.member, seed);
    };
    break;
  case planted_bug::repeat_at_election:
  case planted_bug::give_up_at_election:
  case planted_bug::skip_barrier:
    seams.around_service = [=, &system](const core_actors& core, service::service_peers& known) {
      const auto wrapper = system.spawn(wrong_repeats, core, bug);
      known.member = wrapper;
      known.applier = wrapper;
    };
    break;
  case planted_bug::apply_before_commit:
    seams.around_member = [&system](const core_actors& core, raft::handles& known) {
      auto eager = std::make_shared<eager_commits>(eager_commits{core.applier, {}});
      known.storage = system.spawn(eager_storage, core, eager);
      known.applier = system.spawn(eager_applier, core, eager);
    };
    break;
  case planted_bug::ignore_health:
    seams.around_member = [](const core_actors&, raft::handles& known) { known.sample_store = {}; };
    break;
  case planted_bug::skip_apply:
    edit_commands([random = std::mt19937_64{seed}](entry& each) mutable {
      if (random() % 200 == 0)
        each.kind = entry_kind::term_start;
    });
    break;
  case planted_bug::skip_apply_check:
    edit_commands([](entry& each) { each.payload = as_trusted(each.payload); });
    break;
  case planted_bug::ignore_verdicts:
    edit_commands([](entry& each) { each.payload = without_verdicts(each.payload); });
    break;
  case planted_bug::lose_author:
    edit_commands([](entry& each) { each.payload = without_txn_stamp(each.payload); });
    break;
  case planted_bug::lose_logins:
    edit_commands([](entry& each) { each.payload = without_token(each.payload); }, 1);
    break;
  case planted_bug::skip_read_check:
    seams.around_service = [&system](const core_actors&, service::service_peers& known) {
      for (auto& reader : known.point_readers)
        reader = system.spawn(trusting_reader, reader);
      known.list_reader = system.spawn(trusting_reader, known.list_reader);
    };
    break;
  case planted_bug::read_before_apply:
    seams.around_member = [&system](const core_actors& core, raft::handles& known) {
      known.reader = system.spawn(impatient_reads, core);
    };
    break;
  default:
    break;
  }
  return seams;
}

} // namespace troupe::sim
