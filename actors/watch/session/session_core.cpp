#include "actors/watch/session/session_core.hpp"

#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

namespace troupe::watch {

namespace {

constexpr char too_many_watches[] = "etcdserver: too many watches on this member";

/// With this many watches behind on the node, new ones queue in their streams. That bounds the live
/// events that they buffer, and the reads that wait on a relay.
constexpr std::int64_t crowd_of_readers = 100'000;

} // namespace

watch_interest interest_of(const etcdserverpb::WatchCreateRequest& request) {
  constexpr std::string_view least_key{"\0", 1};
  std::string_view key = request.key();
  watch_interest result{.keys =
                          mvcc::key_range::of(key.empty() ? least_key : key, request.range_end()),
                        .previous = request.prev_kv()};
  for (auto filter : request.filters()) {
    if (filter == etcdserverpb::WatchCreateRequest::NOPUT)
      result.puts = false;
    else if (filter == etcdserverpb::WatchCreateRequest::NODELETE)
      result.deletions = false;
    else if (filter == no_skips_filter)
      result.crosses_skips = false;
  }
  return result;
}

session_core::session_core(call_id call, response_identity identity, session_limits limits,
                           metrics::meter meter)
    : call_(call), identity_(identity), limits_(std::move(limits)), meter_(std::move(meter)) {}

void session_core::on(const std::vector<call_event>& events, session_output& out) {
  for (const auto& event : events) {
    if (over_)
      return;
    switch (event.kind) {
    case call_event::what::message:
      if (limits_.authority)
        defer(event, out);
      else
        on_message(event, out);
      break;
    case call_event::what::writable:
      awaits_writable_ = false;
      stalled_checks_ = 0;
      set_unconfirmed(0);
      send_held(out);
      resume_some(out);
      break;
    case call_event::what::cancel:
      end(out);
      break;
    case call_event::what::open:
      client_ = event.metadata;
      if (client_ && !client_->relay_path.empty())
        relay_auth_ = limits_.auth->get();
      break;
    case call_event::what::request:
    case call_event::what::half_close: // the client still listens
      break;
    }
  }
  ask_authority(out);
  enroll_collected(out);
  confirm_silence(out);
}

void session_core::on_message(const call_event& event, session_output& out) {
  auto result = service::parse_streamed(request_, event.body.view());
  if (result.error != errc::none) {
    out.answers.add(refuse_with(call_, result.error, std::move(result.detail)));
    end(out);
    return;
  }
  switch (request_.request_union_case()) {
  case etcdserverpb::WatchRequest::kCreateRequest:
    create(request_.create_request(), event.sender, out);
    break;
  case etcdserverpb::WatchRequest::kCancelRequest:
    cancel(request_.cancel_request().watch_id(), out);
    break;
  case etcdserverpb::WatchRequest::kProgressRequest:
    enroll_collected(out);
    if (progress_requests_ < limits_.max_progress_requests)
      ++progress_requests_;
    else
      silent_ = true;
    start_round(out);
    break;
  case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
    silent_ = true;
    break;
  }
}

const char* session_core::refusal_of(const etcdserverpb::WatchCreateRequest& request,
                                     const watch_interest& interest, const caller_ptr& sender,
                                     session_output& out) {
  if (request.start_revision() < 0)
    return "etcdserver: mvcc: required revision has been compacted";
  if (const char* denial = limits_.authority ? take_verdict(interest.keys, out)
                                             : authorize(sender, interest.keys, out))
    return denial;
  if (interest.keys.empty())
    return "mvcc: watcher range is empty";
  if (request.watch_id() != 0 && taken(request.watch_id()))
    return "mvcc: duplicate watch ID provided on the WatchStream";
  if (meter_->watches.watches.value() >= limits_.max_watches)
    return too_many_watches;
  return nullptr;
}

void session_core::create(const etcdserverpb::WatchCreateRequest& request, const caller_ptr& sender,
                          session_output& out) {
  auto interest = interest_of(request);
  if (const char* refusal = refusal_of(request, interest, sender, out)) {
    // Clients retry only a stream that ends. One that has watches would create them again and
    // reach the limit again, forever.
    if (refusal == too_many_watches && watches_.empty()) {
      out.answers.add(refuse_with(call_, errc::too_many_requests, refusal));
      end(out);
    } else {
      collected_creations_.push_back({.refusal = refusal});
    }
    return;
  }
  auto id = request.watch_id();
  if (id == 0) {
    while (taken(next_id_))
      ++next_id_;
    id = next_id_++;
  }
  watch x{.fragment = request.fragment(),
          .progress_notify = request.progress_notify(),
          .quiet = true,
          .epoch = ++next_epoch_,
          .from = request.start_revision()};
  if (free_slots_.empty()) {
    x.slot = static_cast<watcher_slot>(slots_.size());
    slots_.emplace_back();
  } else {
    x.slot = free_slots_.back();
    free_slots_.pop_back();
  }
  if (limits_.authority)
    out.released.pop_back(); // The watch keeps the grant from `take_verdict`.
  packed_interest packed{interest};
  if (sender || limits_.authority) {
    ranges_.resize(slots_.size());
    ranges_[x.slot] = packed;
  }
  ++creating_;
  latest_start_ = std::max(latest_start_, x.from);
  collected_creations_.push_back({id, x.epoch, x.from});
  collected_.watches.push_back({x.slot, id, x.epoch, std::move(packed), x.fragment, x.from == 0});
  slots_[x.slot] = &watches_.emplace(id, x).first->second;
  meter_->watches.watches.add(1);
}

void session_core::enroll_collected(session_output& out) {
  if (collected_creations_.empty())
    return;
  awaited_.push_back({std::exchange(collected_creations_, {}), {}});
  out.steps.emplace_back(std::exchange(collected_, {}));
}

void session_core::cancel(std::int64_t id, session_output& out) {
  if (!taken(id)) {
    silent_ = true;
    return;
  }
  enroll_collected(out);
  if (ended_.erase(id) > 0) {
    end_step(out, true);
    awaited_.back().cancellations.push_back({id});
    return;
  }
  forget(id, out, true);
  resume_some(out);
}

// One after the other cancelled share a message to the hub.
end_watches& session_core::end_step(session_output& out, bool confirm) {
  auto* last = out.steps.empty() ? nullptr : std::get_if<end_watches>(&out.steps.back());
  if (last == nullptr || last->confirm != confirm) {
    last = &std::get<end_watches>(out.steps.emplace_back(end_watches{{}, confirm}));
    if (confirm)
      awaited_.emplace_back();
  }
  return *last;
}

void session_core::forget(std::int64_t id, session_output& out, bool confirm, const char* reason) {
  auto& x = watches_.at(id);
  end_step(out, confirm).watches.push_back({x.slot, x.resumed});
  if (confirm)
    awaited_.back().cancellations.push_back({id, reason});
  else if (ended_.size() < limits_.max_ended)
    ended_.insert(id);
  move_to(x, state::live);
  slots_[x.slot] = nullptr;
  free_slots_.push_back(x.slot);
  if (limits_.authority)
    out.released.push_back(ranges_[x.slot].unpack().keys);
  if (x.slot < ranges_.size())
    ranges_[x.slot] = {};
  watches_.erase(id);
  meter_->watches.watches.add(-1);
}

void session_core::on_registered(std::int64_t published, std::int64_t floor, term_t term,
                                 session_output& out) {
  if (over_)
    return;
  ensure(!awaited_.empty() && !awaited_.front().creations.empty(),
         "watch hub responses are in order");
  auto creations = std::move(awaited_.front().creations);
  awaited_.pop_front();
  raise_term(term);
  for (const auto& x : creations)
    created(x, published, floor, out);
  resume_some(out);
}

void session_core::created(const creation& x, std::int64_t published, std::int64_t floor,
                           session_output& out) {
  auto message = response(x.watch, published);
  message.set_created(true);
  if (x.refusal != nullptr) {
    message.set_canceled(true);
    message.set_cancel_reason(x.refusal);
  }
  answer(message, out);
  auto* created = current(x.watch, x.epoch);
  if (created == nullptr)
    return; // refused, or cancelled meanwhile
  told_ = std::max(told_, published);
  if (x.start == 0) {
    created->from = published + 1;
    move_to(*created, state::live);
  } else if (x.start < floor)
    end_compacted(x.watch, floor, out);
  else if (slow() || wanted_bytes_ > 0 || meter_->watches.slow_watches.value() >= crowd_of_readers)
    enqueue(x.watch, *created, x.start);
  else
    resume(*created, out);
}

void session_core::end_compacted(std::int64_t id, std::int64_t floor, session_output& out) {
  auto message = response(id, 0);
  message.set_canceled(true);
  message.set_compact_revision(floor);
  answer(message, out);
  forget(id, out, false);
}

void session_core::on_dropped(std::int64_t published, term_t term, session_output& out) {
  if (over_)
    return;
  ensure(!awaited_.empty() && !awaited_.front().cancellations.empty(),
         "watch hub responses are in order");
  raise_term(term);
  for (const auto& [id, reason] : awaited_.front().cancellations) {
    auto message = response(id, published);
    message.set_canceled(true);
    if (reason != nullptr)
      message.set_cancel_reason(reason);
    answer(message, out);
  }
  awaited_.pop_front();
}

session_core::watch* session_core::current(std::int64_t id, std::uint64_t epoch) {
  auto found = watches_.find(id);
  return found != watches_.end() && found->second.epoch == epoch ? &found->second : nullptr;
}

void session_core::on_delivery(watch_delivery&& delivery, session_output& out) {
  auto* x = delivery.slot < slots_.size() ? slots_[delivery.slot] : nullptr;
  // Epochs are unique in a stream, so this also detects a slot that has been reused.
  if (x == nullptr || x->epoch != delivery.epoch)
    return;
  ensure(x->now == state::live || x->now == state::catching_up,
         "events follow the watch's created response");
  auto charge = slow() ? std::nullopt : charge_for(delivery, out);
  if (!charge) {
    enqueue(delivery.watch, *x, delivery.first);
    out.steps.emplace_back(order_watcher{x->slot, {watch_order::what::pause, x->epoch, 0}});
    return;
  }
  x->quiet = false;
  told_ = std::max(told_, delivery.piece.frame ? delivery.piece.frame->revision : delivery.first);
  if (watches_.size() == 1)
    reported_ = std::max(reported_, delivery.first);
  meter_->watches.events.add(delivery.events);
  auto bytes = delivery.piece.bytes.size();
  for (const auto& fragment : delivery.more)
    bytes += fragment.bytes.size();
  meter_->load->add({client_.get(), rpc_method::watch_watch, delivery.piece.bytes.view()},
                    {.bytes = bytes, .watch_events = delivery.events});
  // The charge ends with the last fragment.
  auto* piece = &delivery.piece;
  for (auto& next : delivery.more)
    answer(std::move(*std::exchange(piece, &next)), {}, out);
  answer(std::move(*piece), std::move(*charge), out);
}

void session_core::on_notice(const watch_notice& notice, session_output& out) {
  auto* x = current(notice.watch, notice.epoch);
  if (x == nullptr)
    return;
  switch (notice.kind) {
  case watch_notice::what::caught_up:
    move_to(*x, state::live);
    break;
  case watch_notice::what::fell_behind:
    // What was left out may begin before the watch does.
    enqueue(notice.watch, *x, std::max(notice.revision, x->from));
    break;
  case watch_notice::what::ended:
    if (notice.error == errc::compacted) {
      end_compacted(notice.watch, notice.revision, out);
    } else if (notice.error == errc::not_serving) {
      // Clients resume the watches of a stream that ends, on another member.
      out.answers.add(refuse_with(call_, notice.error));
      return end(out);
    } else {
      auto message = response(notice.watch, 0);
      message.set_canceled(true);
      message.set_cancel_reason("etcdserver: failed to read the event history: "
                                + to_string(notice.error));
      answer(message, out);
      forget(notice.watch, out, false);
    }
    break;
  }
  resume_some(out);
}

void session_core::enqueue(std::int64_t id, watch& x, std::int64_t from) {
  move_to(x, state::queued);
  x.from = from;
  x.epoch = ++next_epoch_;
  queue_.emplace_back(id, x.epoch);
}

void session_core::move_to(watch& x, state next) {
  auto behind = [](state s) { return s == state::queued || s == state::catching_up; };
  if (x.now == state::creating)
    --creating_;
  if (x.now == state::catching_up)
    --catching_up_;
  if (next == state::catching_up)
    ++catching_up_;
  if (!behind(x.now) && behind(next)) {
    ++behind_;
    meter_->watches.slow_watches.add(1);
  } else if (behind(x.now) && !behind(next)) {
    --behind_;
    meter_->watches.slow_watches.add(-1);
  }
  x.now = next;
}

void session_core::resume_some(session_output& out) {
  while (held_.empty() && !queue_.empty() && catching_up_ < limits_.max_resumed
         && wanted_bytes_ == 0 && !slow()) {
    auto [id, epoch] = queue_.front();
    queue_.pop_front();
    if (auto* x = current(id, epoch))
      resume(*x, out);
  }
}

void session_core::resume(watch& x, session_output& out) {
  move_to(x, state::catching_up);
  x.resumed = true;
  out.steps.emplace_back(order_watcher{x.slot, {watch_order::what::resume, x.epoch, x.from}});
}

void session_core::end(session_output& out) {
  if (over_)
    return;
  enroll_collected(out);
  over_ = true;
  end_watches all;
  all.watches.reserve(watches_.size());
  for (auto& [id, x] : watches_) {
    all.watches.push_back({x.slot, x.resumed});
    move_to(x, state::live);
  }
  meter_->watches.watches.add(-static_cast<std::int64_t>(watches_.size()));
  watches_.clear();
  slots_.clear();
  hold(-static_cast<std::int64_t>(held_bytes_));
  held_.clear();
  set_unconfirmed(0);
  if (!all.watches.empty())
    out.steps.emplace_back(std::move(all));
  out.over = true;
}

etcdserverpb::WatchResponse session_core::response(std::int64_t id, std::int64_t revision) {
  return response_of(identity_, {id, revision, raise_term()});
}

term_t session_core::raise_term(term_t seen) {
  const term_t upstream{limits_.upstream_term ? limits_.upstream_term->load() : 0};
  return term_ = std::max({term_, seen, upstream});
}

void session_core::answer(const etcdserverpb::WatchResponse& response, session_output& out) {
  const auto start = meter_.now();
  blob bytes{response.SerializeAsString()};
  auto charge = limits_.budget->charge(bytes.size());
  answer({{}, std::move(bytes)}, std::move(charge), out);
  meter_->watches.control_duration.observe(meter_.since(start));
}

void session_core::answer(watch_piece&& piece, output_charge&& charge, session_output& out) {
  if (piece.frame)
    piece.frame->term = raise_term(piece.frame->term);
  if (held_.empty() && unconfirmed_ <= limits_.max_unconfirmed_bytes) {
    send(piece, std::move(charge), out);
    return;
  }
  // Bytes that several answers in a row share cost their memory once.
  bool shared =
    !held_.empty() && held_.back().piece.bytes.view().data() == piece.bytes.view().data();
  auto cost = sizeof(held_answer) + (shared ? 0 : piece.bytes.size())
              + piece.revisions.capacity() * sizeof(revision_size);
  held_.push_back({std::move(piece), cost, std::move(charge)});
  hold(static_cast<std::int64_t>(cost));
  send_held(out);
}

void session_core::send_held(session_output& out) {
  while (!held_.empty() && unconfirmed_ <= limits_.max_unconfirmed_bytes) {
    auto [piece, cost, charge] = std::move(held_.front());
    held_.pop_front();
    hold(-static_cast<std::int64_t>(cost));
    send(piece, std::move(charge), out);
  }
}

void session_core::send(const watch_piece& piece, output_charge&& charge, session_output& out) {
  if (piece.frame && !piece.revisions.empty()) {
    send_each_revision(piece, *piece.frame, out);
  } else {
    const auto head = piece.frame ? encode_frame(identity_, *piece.frame) : std::string_view{};
    set_unconfirmed(unconfirmed_ + head.size() + piece.bytes.size());
    out.answers.add(call_, head, piece.bytes);
  }
  silent_ = false;
  out.charges.add(std::move(charge));
  if (told_unconfirmed_ > 0 || limits_.budget->is_under_pressure()) {
    out.answers.want_writable();
    awaits_writable_ = true;
  }
}

// The responses leave in one bundle, and so in one write to the socket.
void session_core::send_each_revision(const watch_piece& piece, response_frame frame,
                                      session_output& out) {
  std::size_t offset = 0;
  std::size_t sent = 0;
  // The piece's charge covers the events that all watchers share, and not this stream's copies.
  std::size_t copied = 0;
  for (const auto& [revision, bytes] : piece.revisions) {
    frame.revision = revision;
    const auto head = encode_frame(identity_, frame);
    out.answers.add(call_, head, piece.bytes.slice(offset, bytes));
    const auto size = head.size() + bytes;
    offset += bytes;
    sent += size;
    copied += size <= output_budget::min_shared_bytes ? size : output_budget::reference_bytes;
  }
  set_unconfirmed(unconfirmed_ + sent);
  out.charges.add(limits_.budget->charge(copied));
}

// Nothing to do while an answer is to come, be it the hub or the client it waits for: that says it
// too, and until then the client shall not send much more.
void session_core::confirm_silence(session_output& out) {
  if (over_ || !awaited_.empty() || !collected_creations_.empty() || !held_.empty()
      || !deferred_.asked.empty() || !std::exchange(silent_, false))
    return;
  out.answers.add({.call = call_});
}

void session_core::hold(std::int64_t bytes) {
  held_bytes_ += static_cast<std::size_t>(bytes);
  meter_->watches.held_bytes.add(bytes);
}

// The node is told of larger steps only: all streams share that number, and what it is not told of
// nobody has to confirm.
void session_core::set_unconfirmed(std::size_t bytes) {
  const auto step = static_cast<std::int64_t>(limits_.max_unconfirmed_bytes / 16);
  unconfirmed_ = bytes;
  auto change = static_cast<std::int64_t>(unconfirmed_) - told_unconfirmed_;
  if (bytes != 0 && std::abs(change) < step)
    return;
  if (change != 0)
    meter_->watches.unconfirmed_bytes.add(change);
  told_unconfirmed_ += change;
}

} // namespace troupe::watch
