// A protocol for page_test.py, with markup in its texts. n1 pings the others all the time, and
// sends n2 a letter every second. The third letter that arrives violates the property.

#include <troupe/lab.hpp>

namespace {

using namespace std::chrono_literals;
namespace lab = troupe::lab;

const std::string markup = "</script><img src=x onerror=alert(1)><!--]]>&amp;";

struct letter {
  std::string text;
  TROUPE_LAB_FIELDS(letter, text);
};

struct mailbox {
  int letters = 0;
  std::string owner = "<u>me</u>";
  TROUPE_LAB_FIELDS(mailbox, letters, owner);
};

using ping = caf::atom_constant<caf::atom("ping")>;
using reader = caf::typed_actor<caf::reacts_to<letter>, caf::reacts_to<ping>>;

reader::behavior_type member(reader::stateful_pointer<mailbox> self, lab::node<reader> me) {
  if (me.id() == 1) {
    me.every("ping", 1ms, [me] { me.broadcast(ping::value); });
    me.every("write", 1s, [me] { me.send(2, letter{markup}); });
  }
  return {[=](const letter& received) {
            me.note(received.text);
            ++self->state.letters;
          },
          [](ping) {}};
}

} // namespace

int main(int argc, char** argv) {
  lab::experiment e{"<b>letters</b>"};
  e.add_nodes("n", 3, member);
  e.always("<i>two</i> letters at most",
           [](const lab::world& w) { return w.count(&mailbox::letters, 3) == 0; });
  return e.main(argc, argv);
}
