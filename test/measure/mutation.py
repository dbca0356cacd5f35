"""Finds the mutants of a C++ source file, and writes a copy in which a switch selects one (mutant_switch.hpp).

A mutant negates one condition, moves one bound (`<` and `<=`, `>` and `>=`), or drops one statement.
"""

import re
from collections import Counter
from dataclasses import dataclass

import tree_sitter_cpp
from tree_sitter import Language, Node, Parser

PARSER = Parser(Language(tree_sitter_cpp.language()))
# Checks of invariants change nothing in a correct program, and constant expressions cannot call the switch.
UNCHANGED = re.compile(rb"(ensure|check_after_step|static_assert|[\w.>-]+\.reserve)\(|((static|inline) )?constexpr\b")
BOUNDS = {"<": "less", ">": "less", "<=": "less_equal", ">=": "less_equal"}
BRANCHES = {"condition_clause": "value", "for_statement": "condition", "conditional_expression": "condition"}


@dataclass(frozen=True)
class Mutant:
    number: int
    line: int
    name: str
    """Such as `path function: negate a == b`. It stays the same when other lines change."""


def operator_of(node: Node) -> str:
    # The parser takes some template arguments for comparisons. Only a real operator has a space before it.
    is_binary = node.type == "binary_expression" and node.children[0].end_byte < node.children[1].start_byte
    return node.children[1].type if is_binary else ""


def is_compound(node: Node) -> bool:
    """Returns whether the node consists of other conditions."""
    if node.type == "parenthesized_expression" or (node.type == "unary_expression" and node.children[0].type == "!"):
        return is_compound(node.named_children[0])
    return operator_of(node) in ("&&", "||")


def is_condition(node: Node, parent: Node) -> bool:
    if not node.is_named or node.type in ("comment", "declaration", "true") or is_compound(node):
        return False
    if parent.type == "condition_clause" and parent.parent.type == "switch_statement":
        return False
    return operator_of(parent) in ("&&", "||") or node == parent.child_by_field_name(BRANCHES.get(parent.type, ""))


def is_statement(node: Node, parent: Node) -> bool:
    if node.type in ("expression_statement", "continue_statement"):
        return parent.type not in ("init_statement", "translation_unit", "declaration_list")
    return node.text == b"return;" or (node.type == "break_statement" and parent.type != "case_statement")


class Mutator:
    """Numbers the mutants of all files that it is given."""

    def __init__(self) -> None:
        self.mutants: list[Mutant] = []
        self.names: Counter[str] = Counter()

    def instrument(self, path: str, source: bytes) -> bytes:
        root = PARSER.parse(source).root_node
        return b'#include "test/measure/mutant_switch.hpp"\n' + self.children(root, path, "")

    def add(self, node: Node, path: str, function: str, change: str) -> int:
        name = f"{path} {function}: {change} {' '.join(node.text.decode().split())[:70].rstrip()}"
        self.names[name] += 1
        suffix = f" #{self.names[name]}" if self.names[name] > 1 else ""
        self.mutants.append(Mutant(len(self.mutants), node.start_point.row + 1, name + suffix))
        return len(self.mutants) - 1

    def children(self, node: Node, path: str, function: str) -> bytes:
        text, end, parts = node.text, 0, []
        for child in node.children:
            parts += [text[end : child.start_byte - node.start_byte], self.rewrite(child, node, path, function)]
            end = child.end_byte - node.start_byte
        return b"".join(parts) + text[end:]

    def rewrite(self, node: Node, parent: Node, path: str, function: str) -> bytes:
        if UNCHANGED.match(node.text) or node.is_error or node.type == "template_argument_list":
            return node.text
        if node.type == "function_definition":
            function = re.search(r"(operator\S+?|[\w~]+)\(", node.child_by_field_name("declarator").text.decode())[1]
        if function and (operator := operator_of(node)) in BOUNDS:
            sides = [self.rewrite(node.child_by_field_name(side), node, path, function) for side in ("left", "right")]
            number = self.add(node, path, function, "move")
            a, b = sides if "<" in operator else reversed(sides)
            text = b"mutant::%s(%d, %s, %s)" % (BOUNDS[operator].encode(), number, a, b)
        else:
            text = self.children(node, path, function)
        if function and is_condition(node, parent):
            return b"(mutant::is_on(%d) != static_cast<bool>(%s))" % (self.add(node, path, function, "negate"), text)
        if function and is_statement(node, parent):
            return b"if (mutant::is_on(%d)) {} else %s" % (self.add(node, path, function, "drop"), text)
        return text
