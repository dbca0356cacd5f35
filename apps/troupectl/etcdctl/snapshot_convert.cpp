#include "apps/troupectl/etcdctl/snapshot_convert.hpp"

#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/snapshot_input.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "storage/etcd/export_snapshot.hpp"

#include <bit>
#include <functional>
#include <nlohmann/json.hpp>
#include <ostream>

namespace troupe::ctl {

const std::vector<flag> snapshot_convert_flags{
  drop_v2_flag,
  identity_flag,
  {"to", flag_kind::text, "", "Format of the output file (required): etcd", 0, "etcd"},
};

namespace {

// etcd's defaults.
constexpr std::uint64_t etcd_quota_bytes = std::uint64_t{2} << 30;
constexpr std::uint64_t etcd_max_request_bytes = 1536 << 10;

void print_converted_json(context& it, const etcd::export_report& report) {
  const auto& content = report.content;
  it.out << nlohmann::ordered_json{{"revision", report.source.revision},
                                   {"compact_revision", report.source.compacted},
                                   {"hash_kv", report.kv_hash},
                                   {"size", report.bytes},
                                   {"keys", content.keys},
                                   {"changes", content.changes},
                                   {"leases", content.leases},
                                   {"users", content.users},
                                   {"roles", content.roles},
                                   {"auth_enabled", content.auth_enabled},
                                   {"auth_revision", content.auth_revision}}
         << '\n';
}

void print_converted(context& it, const etcd::export_report& report, const std::string& path) {
  const auto& content = report.content;
  it.out << "Converted and verified " << count_text(content.keys, "key") << ", "
         << count_text(content.changes, "change") << " of history, "
         << count_text(content.leases, "lease") << ", " << count_text(content.users, "user")
         << " and " << count_text(content.roles, "role") << "; authentication is "
         << (content.auth_enabled ? "enabled" : "disabled") << '\n'
         << "Snapshot saved at " << it.for_out(path) << " (" << size_text(report.bytes) << ")\n"
         << "HashKV at revision " << report.source.revision << ": " << report.kv_hash << '\n'
         << "Next, restore it on each etcd member with etcd's own etcdutl (3.4: etcdctl), and that "
            "member's name and URLs:\n"
         << "  etcdutl snapshot restore "
         << it.for_out(shell_word(path.starts_with('-') ? "./" + path : path))
         << " --data-dir=default.etcd\n";
}

/// Reports what the snapshot lacks, and the limits that etcd needs raised.
void print_conversion_warnings(context& it, const etcd::export_report& report) {
  const auto& content = report.content;
  if (content.quotas > 0)
    it.err << "Warning: " << count_text(content.quotas, "quota")
           << " could not be converted: etcd cannot limit a prefix\n";
  if (content.has_stamps)
    it.err << "Note: the authors and times of changes were not converted: etcd stores none\n";
  for (const auto& alarm : content.alarms)
    it.err << "Warning: the " << alarm.type_name() << " alarm of member "
           << go::hex(alarm.member.value) << " was not converted"
           << (alarm.type == alarm.corrupt && alarm.member == report.source.member
                 ? "; this backup is from that member, so prefer a backup from another one\n"
                 : "\n");
  if (report.bytes > etcd_quota_bytes / 4 * 3)
    it.err << "Warning: etcd refuses writes once its database exceeds the quota, 2 GiB by default; "
              "start it with at least --quota-backend-bytes="
           << std::bit_ceil(report.bytes / 3 * 4) << '\n';
  if (content.largest_put_bytes > etcd_max_request_bytes)
    it.err << "Warning: the largest key and value have " << content.largest_put_bytes
           << " bytes; etcd serves them, but accepts such a put only with a higher "
              "--max-request-bytes\n";
}

} // namespace

void print_conversion(context& it, const etcd::export_report& report, const std::string& path) {
  if (it.json_lines())
    print_converted_json(it, report);
  else
    print_converted(it, report, path);
  it.out.flush();
  print_conversion_warnings(it, report);
  warn_of_open_file(it.err, path);
}

int snapshot_convert(context& it) {
  require_usage(it.arguments.size() == 2 && !it.flags().text("to").empty(),
                "snapshot convert needs a format and two files: "
                "snapshot convert --to etcd BACKUP SNAPSHOT");
  it.json_lines(); // refuses other formats before the work
  refuse_member_files(it.arguments[1]);
  restore_progress shown{it};
  const interrupt on_signal{[&] { shown.cancel(); }};
  etcd::export_report report;
  try {
    const auto output = [&] { return it.arguments[1]; };
    with_plain_snapshot(it, it.arguments[0], shown, output, [&](const std::string& plain) {
      report =
        etcd::export_snapshot(plain, output(),
                              {.on_progress = std::bind_front(&restore_progress::update, &shown),
                               .drop_v2 = it.flags().boolean("drop-v2")});
    });
  } catch (const restore_canceled&) {
    throw command_failed(exit_interrupted, "interrupted; no snapshot was written");
  } catch (...) {
    rethrow_restore_error();
  }
  shown.hide();
  print_conversion(it, report, it.arguments[1]);
  return exit_success;
}

} // namespace troupe::ctl
