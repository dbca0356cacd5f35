#include "apps/troupectl/browse/commands.hpp"
#include "apps/troupectl/browse/key_tree.hpp"
#include "apps/troupectl/browse/list_pages.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/text/go_json.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/text/size_text.hpp"

#include <algorithm>
#include <cstdint>
#include <iomanip>
#include <ostream>

namespace troupe::ctl {

namespace {

constexpr flag no_sizes_flag{
  "no-sizes", flag_kind::boolean, "false",
  "Omit the sizes, so that Troupe counts the keys of a prefix without reading them"};

const std::vector<flag> ls_flags{
  no_sizes_flag,
  {"rev", flag_kind::integer, "0", "Read at this revision or time; 0 means the latest"},
};

const std::vector<flag> tree_flags{
  {"depth", flag_kind::integer, "3", "Number of levels to show; deeper keys are only counted"},
  {"width", flag_kind::integer, "100",
   "Maximum number of entries under each prefix below the first level; the rest are summed in one "
   "line. 0 means no limit"},
  no_sizes_flag,
  {"rev", flag_kind::integer, "0", "Read at this revision or time; 0 means the latest"},
};

/// One line per entry, those below drawn as branches.
class tree_text {
public:
  tree_text(context& it, bool sizes) : it_(it), sizes_(sizes) {}

  void heading() {
    it_.out << (sizes_ ? "      KEYS       SIZE  NAME\n" : "      KEYS  NAME\n");
  }

  void entry(const key_node& top) {
    line(top.sums, it_.shown(top.name));
    below(top, "");
  }

private:
  void line(const key_sums& sums, const std::string& name) {
    it_.out << std::setw(10) << sums.keys;
    if (sizes_)
      it_.out << ' ' << std::setw(10) << size_text(sums.bytes);
    it_.out << "  " << name << '\n';
  }

  void below(const key_node& above, const std::string& indent) {
    auto rest = above.sums;
    for (const auto& one : above.below) {
      bool last = &one == &above.below.back() && above.left_out == 0;
      // A key that ends in '/' is an entry without a name in the level of that name.
      auto name = one.name.empty() ? std::string{"(the key itself)"} : it_.shown(one.name);
      line(one.sums, indent + (last ? "└── " : "├── ") + name);
      below(one, indent + (last ? "    " : "│   "));
      rest.keys -= one.sums.keys;
      rest.bytes -= one.sums.bytes;
    }
    if (above.left_out > 0)
      line(rest, indent + "└── ... and " + std::to_string(above.left_out) + " more");
  }

  context& it_;
  bool sizes_;
};

/// One object per entry, under its whole path.
void print_json(context& it, const key_node& one, const std::string& above, bool sizes) {
  auto path = above + one.name;
  bool prefix = one.name.ends_with('/');
  it.out << "{\"path\":" << go::json_bytes(path, it.form()) << ",\"kind\":\""
         << (prefix ? "prefix" : "key") << "\",\"keys\":" << one.sums.keys;
  if (sizes)
    it.out << ",\"bytes\":" << one.sums.bytes;
  if (one.left_out > 0)
    it.out << ",\"left_out\":" << one.left_out;
  it.out << "}\n";
  for (const auto& each : one.below)
    print_json(it, each, path, sizes);
}

int show_tree(context& it, tree_shape shape) {
  if (it.arguments.size() > 1)
    throw command_failed(exit_bad_arguments,
                         "takes one prefix at most: " + std::string{"ls [PREFIX], tree [PREFIX]"});
  auto prefix = it.arguments.empty() ? std::string{} : it.arguments[0];
  bool json = it.json_lines();
  const bool sizes = !it.flags().boolean("no-sizes");
  troupepb::ListRequest request;
  request.set_prefix(prefix);
  request.set_revision(it.flags().integer("rev"));
  request.set_depth(static_cast<std::uint32_t>(std::min<std::size_t>(shape.depth, UINT32_MAX)));
  request.set_sizes(sizes);
  client from(bounded(it.connection()));
  list_pages pages(from, request);
  tree_text text(it, sizes);
  progress shown(it, "keys");
  auto base = prefix.substr(0, prefix.rfind('/') + 1);
  key_tree tree(prefix, shape, [&](const key_node& one) {
    shown.hide();
    if (json)
      print_json(it, one, base, sizes);
    else
      text.entry(one);
  });
  troupepb::ListResponse page;
  bool any = pages.next(page);
  if (any && !json)
    text.heading();
  for (; any; any = pages.next(page)) {
    for (const auto& entry : page.entries())
      tree.add(entry.key(), {entry.count(), static_cast<std::uint64_t>(entry.size())});
    shown.update(tree.total().keys, pages.count());
    it.check_output();
  }
  tree.finish();
  shown.hide();
  if (!json)
    it.out << tree.total().keys << " keys, " << (sizes ? size_text(tree.total().bytes) + ", " : "")
           << "as of revision " << pages.revision() << '\n';
  return exit_success;
}

std::size_t at_least(context& it, std::string_view name, std::int64_t least) {
  auto value = it.flags().integer(name);
  if (value < least)
    throw command_failed(exit_bad_arguments,
                         "--" + std::string{name} + " must be at least " + std::to_string(least));
  return static_cast<std::size_t>(value);
}

int ls(context& it) {
  return show_tree(it, {.depth = 1});
}

int tree(context& it) {
  return show_tree(it, {.depth = at_least(it, "depth", 1), .width = at_least(it, "width", 0)});
}

} // namespace

command ls_command() {
  return {
    "ls",
    "[options] [prefix]",
    "Lists the keys and prefixes one level below a prefix, with counts and sizes",
    ls,
    ls_flags,
    "ls\n"
    "ls /services/\n"
    "ls /services/ --no-sizes\n"
    "ls /services/ -o json",
    "Keys are split at '/'. A name that ends in '/' stands for all keys below it; pass it as the\n"
    "prefix to list them. Sizes are the total bytes of keys and values."};
}

command tree_command() {
  return {"tree",
          "[options] [prefix]",
          "Prints the keys below a prefix as a tree, with counts and sizes",
          tree,
          tree_flags,
          "tree\n"
          "tree /services/ --depth=2\n"
          "tree /services/ --width=0 -o json",
          "Keys are split at '/'. Keys beyond --depth or --width are counted but not listed."};
}

} // namespace troupe::ctl
