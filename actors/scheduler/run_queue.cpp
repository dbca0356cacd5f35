#include "actors/scheduler/run_queue.hpp"

#include "actors/scheduler/resume_one.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/logger.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <utility>

namespace troupe::inlining {

namespace {

thread_local run_queue* queue_of_this_thread = nullptr;

/// Returns whether this thread may continue. Extends `deadline` if that is needed and allowed.
bool meets_or_extends(std::chrono::steady_clock::time_point& deadline,
                      std::chrono::nanoseconds budget) {
  thread_local budget_extension extension;
  const auto now = std::chrono::steady_clock::now();
  if (now >= deadline)
    deadline += extension.take(now, budget);
  return now < deadline;
}

caf::scheduled_actor* as_actor(caf::resumable& job) {
  return job.subtype() == caf::resumable::scheduled_actor ? static_cast<caf::scheduled_actor*>(&job)
                                                          : nullptr;
}

bool next_message_is_from_raft_or_self(caf::scheduled_actor& actor) {
  const auto* next = actor.peek_at_next_mailbox_element();
  return next != nullptr && next->sender
         && (next->sender == actor.ctrl() || class_of(*next->sender->get()) == actor_class::raft);
}

} // namespace

std::chrono::nanoseconds budget_extension::take(std::chrono::steady_clock::time_point now,
                                                std::chrono::nanoseconds budget) {
  if (now - last_ < 25 * budget)
    return {};
  last_ = now;
  return 4 * budget;
}

actor_class class_of_job(caf::resumable& job) {
  if (const auto* actor = as_actor(job))
    return class_of(*actor);
  const auto* other = dynamic_cast<const inline_job*>(&job);
  return other != nullptr && other->may_run_inline() ? actor_class::client : actor_class::scheduled;
}

run_queue::run_queue(caf::execution_unit& context, thread_kind kind, const limits& bounds)
    : context_(context), kind_(kind), limits_(bounds) {
  queue_of_this_thread = this;
}

run_queue::~run_queue() {
  flush();
  queue_of_this_thread = nullptr;
}

run_queue* run_queue::current() {
  return queue_of_this_thread;
}

bool run_queue::offer(caf::resumable* job, caf::scheduler::abstract_coordinator& fallback) {
  if (refuses_offers_ || waiting_.size() >= limits_.waiting || !may_run(*job))
    return false;
  start_clock();
  waiting_.push_back({job, &fallback});
  return true;
}

bool run_queue::may_run(caf::resumable& job) const {
  const auto job_class = class_of_job(job);
  if (job_class != actor_class::client || kind_ != thread_kind::peer_io)
    return job_class != actor_class::scheduled;
  auto* actor = as_actor(job);
  return actor != nullptr && next_message_is_from_raft_or_self(*actor);
}

void run_queue::run() {
  // Otherwise CAF records the running actor for its own log, under a lock, twice per message.
  caf::logger::set_current_actor_system(nullptr);
  while (!waiting_.empty() && take_step())
    step();
  flush();
}

void run_queue::run_first(caf::resumable* job, caf::scheduler::abstract_coordinator& fallback) {
  waiting_.push_back({job, &fallback});
  take_step();
  step();
  run();
}

void run_queue::step() {
  const auto first = waiting_.front();
  const auto result = try_resume_one(*first.job, &context_);
  const bool has_more =
    (result ? *result : first.job->resume(&context_, 1)) == caf::resumable::resume_later;
  if (has_more && may_run(*first.job))
    return;
  waiting_.erase(waiting_.begin());
  if (has_more)
    schedule(first);
  else
    caf::intrusive_ptr_release(first.job);
}

void run_queue::flush() {
  for (const auto& entry : waiting_)
    schedule(entry);
  waiting_.clear();
}

void run_queue::schedule(const waiting_job& entry) {
  // The scheduler offers the job to this queue again.
  const bool refused = std::exchange(refuses_offers_, true);
  entry.fallback->enqueue(entry.job);
  refuses_offers_ = refused;
}

void run_queue::start_clock() {
  if (!deadline_)
    deadline_ = std::chrono::steady_clock::now() + limits_.time;
}

bool run_queue::take_step() {
  if (refuses_offers_)
    return false;
  refuses_offers_ =
    ++steps_ > limits_.steps || (deadline_ && !meets_or_extends(*deadline_, limits_.time));
  start_clock();
  return !refuses_offers_;
}

void run_queue::renew() {
  steps_ = 0;
  deadline_.reset();
  refuses_offers_ = false;
}

} // namespace troupe::inlining
