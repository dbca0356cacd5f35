#include "actors/watch/watcher/job_train.hpp"

#include "actors/scheduler/compact_actor.hpp"
#include "actors/scheduler/holding_message.hpp"
#include "actors/scheduler/run_queue.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/logger.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <thread>
#include <utility>

namespace troupe::watch {

namespace {

thread_local job_train* running_here = nullptr;

} // namespace

job_train::job_train(caf::actor_system& system, std::shared_ptr<const void> token)
    : caf::execution_unit(&system), token_(std::move(token)) {}

job_train::~job_train() {
  for (; done_ < jobs_.size(); ++done_)
    caf::scheduler::abstract_coordinator::cleanup_and_release(jobs_[done_].job);
}

void job_train::send(caf::abstract_actor* receiver, const caf::message& message) {
  auto* claimed = compact_actor::from(receiver);
  if (claimed == nullptr)
    return receiver->enqueue(nullptr, caf::make_message_id(), message, this);
  if (!claimed->try_claim())
    return receiver->enqueue(holding_message<std::shared_ptr<const void>>::make(message, token_),
                             this);
  const auto* content = message.cvals().get();
  if (messages_.empty() || messages_.back().cvals().get() != content)
    messages_.push_back(message);
  jobs_.push_back({claimed, content});
}

void job_train::leave(caf::execution_unit& context) {
  if (jobs_.empty())
    return;
  ref();
  context.exec_later(this);
}

bool job_train::may_run_inline() const {
  constexpr std::size_t max_inline_jobs = 8;
  return jobs_.size() <= max_inline_jobs && std::ranges::all_of(jobs_, [](const entry& x) {
           return inlining::class_of_job(*x.job) != inlining::actor_class::scheduled;
         });
}

void job_train::exec_later(caf::resumable* job) {
  if (beyond_)
    beyond_->exec_later(job);
  else
    jobs_.push_back({job});
}

caf::resumable::resume_result job_train::resume(caf::execution_unit* context,
                                                std::size_t max_throughput) {
  const bool is_short = may_run_inline();
  // For its log, which nobody reads here, CAF notes under a lock who runs.
  caf::logger::set_current_actor_system(nullptr);
  running_here = this;
  // One message each, as `deliver` needs it; it also costs CAF less.
  for (const auto first_ones = jobs_.size(); done_ < first_ones;)
    run(jobs_[done_++], *context, 1);
  running_here = nullptr;
  beyond_ = context;
  while (done_ < jobs_.size())
    run(jobs_[done_++], *context, max_throughput);
  token_.reset();
  // Linux lets a thread that woke up wait for 3 ms behind one that computes, and a put passes
  // several threads: here is where they may have the CPU.
  if (!is_short)
    std::this_thread::yield();
  return done;
}

job_train* job_train::running() {
  return running_here;
}

// The message leaves at once: what a watcher says when it runs again, perhaps on another thread,
// must come behind it. What is added overtakes nothing that the same watcher has said: that was all
// before the train left.
void job_train::deliver(const delivery_sink& session, watch_delivery&& what) {
  if (session_ && session.id() == session_.id() && batch_->add(std::move(what)))
    return;
  session_ = session;
  batch_ = std::make_shared<delivery_batch>(std::move(what), token_);
  caf::actor_cast<caf::abstract_actor*>(session)->eq_impl(caf::make_message_id(), nullptr, this,
                                                          watch_deliveries{batch_});
}

void job_train::run(entry next, caf::execution_unit& context, std::size_t max_throughput) {
  const auto [job, content] = next;
  const auto result = content != nullptr ? static_cast<compact_actor*>(job)->resume_with(*content)
                                         : job->resume(this, max_throughput);
  // The scheduler's own reference to the job goes on to it, or ends here.
  if (result == resume_later)
    context.exec_later(job);
  else
    caf::intrusive_ptr_release(job);
}

} // namespace troupe::watch
