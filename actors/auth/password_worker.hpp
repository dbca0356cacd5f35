#pragma once

#include "actors/auth/password_job.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/typed_event_based_actor.hpp>
#include <memory>

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::auth::password_job)

namespace troupe::auth {

/// Runs bcrypt, which takes too long for the scheduler: a node runs these in its `blocking_pool`.
using password_worker = caf::typed_actor<
  // From the service. The response is the job after `run`.
  caf::replies_to<password_job>::with<password_job>>;

password_worker::behavior_type password_worker_behavior(password_worker::pointer self,
                                                        const password_settings& settings,
                                                        const std::shared_ptr<const clock>& time);

} // namespace troupe::auth
