// Code that compiles differently at -O1 and -O2.
#include <map>
#include <string>

namespace troupe::test {

int count_word(std::map<std::string, int>& counts, const std::string& word) {
  return ++counts[word];
}

} // namespace troupe::test
