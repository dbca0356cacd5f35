#include "actors/read/backup_streams.hpp"

#include "actors/runtime/log/log.hpp"
#include "messages/proto/changes.pb.h"
#include "messages/version.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/requests/request_parser.hpp"

#include <utility>

namespace troupe::read {

namespace {

rpc_answer refuse_conversion(call_id call, const storage::storage_error& failure) {
  const auto text = std::string{"cannot build a snapshot in etcd's format: "} + failure.what();
  log::warn("failed to send database snapshot to client", {{"error", text}});
  return refuse_with(call, errc::internal, text);
}

bool wants_troupe_format(const read_call& call) {
  troupepb::BaseRequest request;
  return service::parse_accepted(request, call.body.view()) && request.troupe_format();
}

rpc_answer refuse_unreadable_backup(call_id call, const storage::storage_error& failure) {
  log::error("failed to send database snapshot to client", {{"error", failure.what()}});
  return refuse_with(call, errc::corrupt);
}

} // namespace

std::optional<rpc_answer> backup_streams::start(const read_context& context, const read_call& call,
                                                const clock& time) try {
  if (backups_.size() >= max_backups)
    return refuse_with(call.call, errc::too_many_requests);
  // A backup is not compressed.
  const auto sizes = context.engine.sizes();
  const auto expected_bytes =
    std::max(sizes.live, context.engine.stored_versions().bytes) + sizes.unflushed;
  auto pinned = context.store.pin();
  if (const auto denial = context.shared_auth->get()->check_root(caller_of(call.sender));
      denial != errc::none)
    return deny_read(call, denial);
  backup::backup_writer writer{
    std::move(pinned), {context.identity.cluster, context.identity.member, time.unix_seconds()}};
  log::info("sending database snapshot to client",
            {{"revision", writer.about().revision}, {"estimated-bytes", expected_bytes}});
  const auto now = time.now();
  if (convert_ && !wants_troupe_format(call)) {
    const auto source = std::make_shared<backup::backup_writer>(std::move(writer));
    backups_.emplace(call.call, open_backup{std::nullopt, now, now, 0, source});
    convert_(call.call, {source});
    return std::nullopt;
  }
  backup_stream stream{std::move(writer), expected_bytes, stream_part_bytes,
                       std::string{etcd_snapshot_version}};
  open_backup backup{std::move(stream), now, now};
  auto first = next_part(context, call.call, backup);
  if (!first.ends)
    backups_.emplace(call.call, std::move(backup));
  return first;
} catch (const storage::read_error& failure) {
  return refuse_unreadable_backup(call.call, failure);
}

std::vector<rpc_answer> backup_streams::on_converted(const read_context& context, call_id call,
                                                     const converted_snapshot& result,
                                                     time_point now) {
  const auto backup = backups_.find(call);
  if (backup == backups_.end())
    return {};
  if (!result.failure) {
    backup->second.stream.emplace(result.file, stream_part_bytes,
                                  std::string{etcd_snapshot_version});
    return on(context, {.call = call}, now);
  }
  backups_.erase(backup);
  if (result.store_is_unreadable)
    return {refuse_unreadable_backup(call, *result.failure)};
  if (result.store_is_damaged)
    return {refuse_damaged(context, call, *result.failure)};
  return {refuse_conversion(call, *result.failure)};
}

rpc_answer backup_streams::refuse_damaged(const read_context& context, call_id call,
                                          const storage::storage_error& failure) {
  log::error("data corruption detected while sending database snapshot to client",
             {{"error", failure.what()}});
  context.meter->maintenance.damage_found.add();
  found_damage_ = true;
  return refuse_with(call, errc::corrupt);
}

rpc_answer backup_streams::next_part(const read_context& context, call_id call,
                                     open_backup& backup) {
  etcdserverpb::SnapshotResponse response;
  try {
    backup.stream->next(response);
  } catch (const storage::read_error& failure) {
    return refuse_unreadable_backup(call, failure);
  } catch (const storage::storage_error& failure) {
    if (backup.converting)
      return refuse_conversion(call, failure);
    if (failure.code() != errc::data_damaged)
      throw;
    return refuse_damaged(context, call, failure);
  }
  backup.sent_bytes += response.blob().size();
  auto part = reply_with(call, blob{response.SerializeAsString()});
  part.ends = backup.stream->done();
  if (part.ends) {
    const auto took = backup.last_taken - backup.begun;
    context.meter->maintenance.backup_duration.observe(took);
    log::info("successfully sent database snapshot to client",
              {{"total-bytes", backup.sent_bytes}, {"took", took}});
  }
  return part;
}

std::vector<rpc_answer> backup_streams::on(const read_context& context,
                                           const read_stream_event& event, time_point now) {
  const auto backup = backups_.find(event.call);
  std::vector<rpc_answer> answers;
  if (!event.cancelled && !backup->second.stream)
    return answers;
  if (!event.cancelled) {
    backup->second.last_taken = now;
    answers.push_back(next_part(context, backup->first, backup->second));
  } else {
    log::warn("failed to send database snapshot to client",
              {{"error", "the client canceled the request"}});
  }
  if (event.cancelled || answers.back().ends)
    backups_.erase(backup);
  return answers;
}

void backup_streams::end_stalled(time_point now, std::vector<rpc_answer>& answers) {
  std::erase_if(backups_, [&](const auto& open) {
    if (!open.second.stream || now - open.second.last_taken < stall_timeout)
      return false;
    log::warn("failed to send database snapshot to client",
              {{"error", "the client stopped reading"}});
    answers.push_back(refuse_with(open.first, errc::timeout));
    return true;
  });
}

} // namespace troupe::read
