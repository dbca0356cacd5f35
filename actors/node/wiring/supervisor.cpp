#include "actors/node/wiring/supervisor.hpp"

#include <caf/actor_system.hpp>
#include <caf/exit_reason.hpp>
#include <caf/send.hpp>
#include <utility>

namespace troupe {

void supervisor_state::fail(const node_failed& what) {
  if (told)
    return;
  if (what.error == errc::data_damaged && damage.judge) {
    caf::anon_send(damage.judge, state_damaged{what.reason, true});
    return;
  }
  told = true;
  for (const auto& actor : vital)
    caf::anon_send_exit(caf::actor_cast<caf::actor_addr>(actor.handle), caf::exit_reason::kill);
  if ((what.error == errc::data_outdated || what.error == errc::data_foreign) && disown)
    disown(what);
  if (on_fatal)
    on_fatal(what.reason);
}

void supervisor_state::dismiss() {
  if (auto tell = std::exchange(removal.on_removed, {}); tell && !told)
    tell();
}

void failure_relay::connect(const supervisor_actor& supervisor) {
  const std::lock_guard lock{mutex_};
  supervisor_ = supervisor;
  if (supervisor && !early_.reason.empty())
    caf::anon_send(supervisor, std::exchange(early_, {}));
  if (supervisor && std::exchange(removed_early_, false))
    caf::anon_send(supervisor, member_removed{});
}

void failure_relay::report_removal() {
  const std::lock_guard lock{mutex_};
  if (supervisor_)
    caf::anon_send(supervisor_, member_removed{});
  else
    removed_early_ = true;
}

void failure_relay::report(const std::string& reason, errc error) {
  const std::lock_guard lock{mutex_};
  if (supervisor_)
    caf::anon_send(supervisor_, node_failed{reason, error});
  else
    early_ = {reason, error};
}

supervisor_actor::behavior_type
supervisor_behavior(supervisor_actor::stateful_pointer<supervisor_state> self,
                    const std::vector<vital_actor>& vital,
                    const std::function<void(const std::string&)>& on_fatal,
                    const std::function<void(const node_failed&)>& disown) {
  self->state.vital = vital;
  self->state.on_fatal = on_fatal;
  self->state.disown = disown;

  for (const auto& actor : self->state.vital)
    self->monitor(caf::actor_cast<caf::actor_addr>(actor.handle));
  self->set_down_handler([self](const caf::down_msg& down) {
    std::string culprit = "an actor";
    auto error = errc::internal;
    for (const auto& actor : self->state.vital)
      if (caf::actor_cast<caf::actor_addr>(actor.handle) == down.source) {
        culprit = actor.name;
        if (actor.uses_state && down.reason == errc::data_damaged)
          error = errc::data_damaged;
      }
    for (const auto lasting : {errc::data_outdated, errc::data_foreign})
      if (down.reason == lasting)
        error = lasting;
    self->state.fail({culprit + " terminated: " + self->system().render(down.reason), error});
  });
  return {
    [=](const vital_actor& actor) {
      self->state.vital.push_back(actor);
      self->monitor(caf::actor_cast<caf::actor_addr>(actor.handle));
    },
    [=](const node_failed& failure) { self->state.fail(failure); },
    [=](const damage_judge& introduction) { self->state.damage = introduction; },
    [=](const removal_watch& wanted) { self->state.removal = wanted; },
    [=](const members_applied& news) {
      if (news.now.removed.contains(self->state.removal.own))
        self->state.dismiss();
    },
    [=](const member_removed&) { self->state.dismiss(); },
    [=](const stand_down&) {
      self->state.told = true;
      self->quit();
    },
  };
}

} // namespace troupe
