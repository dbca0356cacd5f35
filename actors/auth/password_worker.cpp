#include "actors/auth/password_worker.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <utility>

namespace troupe::auth {

password_worker::behavior_type password_worker_behavior(password_worker::pointer self,
                                                        const password_settings& settings,
                                                        const std::shared_ptr<const clock>& time) {
  self->set_exception_handler(failure_of);
  return {[settings, time](password_job& job) {
    run(job, settings, time->unix_seconds());
    return std::move(job);
  }};
}

} // namespace troupe::auth
