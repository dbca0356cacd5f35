#include "apps/troupectl/authors/changed_keys.hpp"
#include "apps/troupectl/authors/revision_time.hpp"
#include "apps/troupectl/browse/commands.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/transfer/range_difference.hpp"

#include <ostream>

namespace troupe::ctl {

namespace {

const std::vector<flag> diff_flags{
  {"prefix", flag_kind::text, "", "Compare only keys with this prefix"},
  {"keys-only", flag_kind::boolean, "false", "Print keys without their values"},
};

constexpr int exit_different = 1; // trouble has another code, in the table of commands

std::int64_t revision_of(context& it, const std::string& text) {
  if (looks_like_time(text))
    return revision_at(it, text);
  auto parsed = go::parse_int(text, 10);
  if (!parsed.problem.empty() || parsed.value < 1)
    refuse_usage("bad revision " + go::quote(text) + ", expecting a positive integer or "
                 + time_hint);
  return parsed.value;
}

class difference_printer {
public:
  explicit difference_printer(context& it)
      : it_(it), json_(it.json_lines()), hex_(it.flags().boolean("hex")),
        keys_only_(it.flags().boolean("keys-only")) {}

  void print(const key_difference& one) {
    if (json_)
      print_json(one);
    else
      print_text(one);
  }

private:
  void print_text(const key_difference& one) {
    const auto& any = one.after == nullptr ? *one.before : *one.after;
    it_.out << sign(one) << ' ' << shown(any.key());
    if (!keys_only_ && one.before != nullptr)
      it_.out << ' ' << value(*one.before);
    if (!keys_only_ && one.before != nullptr && one.after != nullptr)
      it_.out << " ->";
    if (!keys_only_ && one.after != nullptr)
      it_.out << ' ' << value(*one.after);
    it_.out << '\n';
  }

  static char sign(const key_difference& one) {
    return one.before == nullptr ? '+' : one.after == nullptr ? '-' : '~';
  }

  std::string shown(std::string_view bytes) const {
    return hex_ ? go::escaped_hex(bytes) : go::quote(bytes);
  }

  std::string value(const mvccpb::KeyValue& kv) const {
    auto out = shown(kv.value());
    return kv.lease() == 0 ? out : out + " (lease " + go::hex(kv.lease(), 16) + ")";
  }

  void print_json(const key_difference& one) {
    const auto& any = one.after == nullptr ? *one.before : *one.after;
    auto what = one.before == nullptr ? "added" : one.after == nullptr ? "removed" : "changed";
    it_.out << "{\"change\":\"" << what << "\",\"key\":" << go::json_bytes(any.key(), it_.form());
    if (one.before != nullptr)
      print_side("before", *one.before);
    if (one.after != nullptr)
      print_side("after", *one.after);
    it_.out << "}\n";
  }

  void print_side(const char* name, const mvccpb::KeyValue& kv) {
    it_.out << ",\"" << name << "\":{\"mod_revision\":" << kv.mod_revision()
            << ",\"version\":" << kv.version();
    if (kv.lease() != 0)
      it_.out << ",\"lease\":\"" << go::hex(kv.lease()) << '"';
    if (!keys_only_)
      it_.out << ",\"value\":" << go::json_bytes(kv.value(), it_.form());
    it_.out << '}';
  }

  context& it_;
  bool json_;
  bool hex_;
  bool keys_only_;
};

std::int64_t print_differences(context& it, std::int64_t first, std::int64_t second) {
  difference_printer printer(it);
  client from(bounded(it.connection()));
  auto wanted = range_of_prefix(it.flags().text("prefix"));
  wanted.revision = second;
  wanted = limit_to_changed_keys(from, wanted, first);
  range_pages after(from, wanted);
  wanted.revision = first;
  range_pages before(from, wanted);
  progress shown(it, "keys");
  std::int64_t read = 0;
  auto source = [&](range_pages& pages) -> page_source {
    return [&](pb::RangeResponse& page) {
      bool more = pages.next(page);
      read += more ? page.kvs_size() : 0;
      shown.update(read, before.count() + after.count());
      it.check_output();
      return more;
    };
  };
  return for_each_difference(source(before), source(after), [&](const key_difference& one) {
    shown.hide();
    printer.print(one);
  });
}

int diff(context& it) {
  require_usage(
    !it.arguments.empty() && it.arguments.size() <= 2,
    "diff needs one or two arguments: REV1 [REV2]; REV2 defaults to the latest revision");
  auto first = revision_of(it, it.arguments[0]);
  auto second = it.arguments.size() > 1 ? revision_of(it, it.arguments[1]) : 0;
  return print_differences(it, first, second) == 0 ? exit_success : exit_different;
}

} // namespace

command diff_command() {
  return {
    "diff",
    "[options] <revision> [revision]",
    "Prints the keys that differ between two revisions or times",
    diff,
    diff_flags,
    "diff 100 200\n"
    "diff '10m ago' --prefix=/services/\n"
    "diff 100 200 --keys-only -o json",
    "'+' marks an added key, '-' a deleted key, and '~' a changed value or lease. The second\n"
    "revision defaults to the latest. The exit status is 0 if no key differs, 1 if any key\n"
    "differs, and 2 on an error.",
    "",
    true,
    2};
}

} // namespace troupe::ctl
