#!/usr/bin/env python3
"""Makes all that describes the commands and options of clog from their table, cmd/tool/commands.def, and the
options in clogd's pages from cmd/options/options.def.

    docs/commands.py                writes the generated parts of the man pages, docs/clog.bash, clog.md and clogd.md
    docs/commands.py --check        shows how these files differ from what would be written, and fails if they do
    docs/commands.py --texts FILE   writes the texts of `clog help` as C; the build does that

It reads only text, so it also works in a cross build.
"""

import ast
import difflib
import json
import os
import re
import sys
import textwrap
from dataclasses import dataclass, field
from typing import Any, Callable, Iterable

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
TABLE = "cmd/tool/commands.def"
DAEMON_TABLE = "cmd/options/options.def"
WIDTH = 100
SPELLING = r"(?<![\w-])(?:--?[a-z][a-z-]*|-[A-Z]\b)"
LITERAL = r"(?<![\w-])[a-z][a-z_-]*=?"  # a word that is typed as it stands
BUILT_IN = ("--help", "--version")  # cmd/commands/clog.c handles these before any parser runs
ALL_LOGS = "include only this log (`CLOG_LOG` is ignored)"
# The commands and options that take the name of something, and the command that lists such names.
LISTED = {"log": "log", "reader": "reader", "member": "member", "transfer": "member", "token": "token",
          "topic": "topic", "group": "topic", "--log": "log", "--dead-letter": "log", "--reader": "reader"}
TITLE = "clog: a replicated commit log that is used as files"
MANUAL = "Manual: README.md in /usr/share/doc/clog (share/doc/clog in the tarball)"


# ---- The table ----

@dataclass(eq=False)
class Option:
    spellings: list[str]
    argument: str
    description: str
    variable: str = ""

    def is_switch(self) -> bool:
        return "yes|no" in self.argument

    def usages(self) -> list[str]:
        return [f"{spelling} {self.argument}".strip() for spelling in self.spellings]


@dataclass(eq=False)
class Form:
    words: str  # after "clog", with the options as the table names them
    subcommand: str
    text: str = ""  # after "clog", with all spellings and arguments
    options: list[Option] = field(default_factory=list)

    def verbs(self) -> list[str]:
        """The command's name, and its second word if the form has one."""
        return re.findall(r"^[a-z]+(?: [a-z]+)?", self.words)[0].split()


@dataclass
class Verb:
    word: str
    summary: str
    details: str
    example: str


@dataclass
class Command:
    id: str
    name: str
    remote: bool
    logs: str
    summary: str
    details: str
    example: str
    group: str
    verbs: list[Verb] = field(default_factory=list)  # those with a help of their own
    forms: list[Form] = field(default_factory=list)
    options: list[Option] = field(default_factory=list)


def read(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def with_flags(text: str) -> str:
    """Writes out the flags of a log where the table refers to all of them."""
    macro = read("service/flags.h").split("#define SERVICE_LOG_FLAGS(")[1].split("#define")[0]
    flags = re.findall(r'FLAG\((\w+), \w+, "([a-z-]+)"', macro)
    text = text.replace("--FLAG", " | ".join(f"--{word}" for _, word in flags))
    return text.replace("SERVICE_LOG_FLAGS(SHARED_FLAG)", "\n".join(f"SHARED(RETAIN_{kind})" for kind, _ in flags))


def rows(text: str) -> Iterable[tuple[str, list[Any]]]:
    """Yields each macro with its arguments. C's strings are Python's, too, and its directives are comments."""
    for row in ast.parse(re.sub(r"/\*.*?\*/", "", text, flags=re.S)).body:
        assert isinstance(row, ast.Expr) and isinstance(row.value, ast.Call) and isinstance(row.value.func, ast.Name)
        yield row.value.func.id, [arg.id if isinstance(arg, ast.Name) else ast.literal_eval(arg)
                                  for arg in row.value.args]


class Table:
    def __init__(self, text: str) -> None:
        self.common: dict[str, Option] = {}
        self.commands: list[Command] = []
        options: dict[str, Option] = {}
        above: list[Form] = []
        heading = subcommand = previous = ""
        for macro, args in rows(with_flags(text)):
            if macro == "COMMON":
                self.common[args[0]] = Option(["--" + args[1]], args[2], args[4], args[3])
            elif macro == "GROUP":
                heading = args[0]
            elif macro == "COMMAND":
                key, name, _, place, logs, summary, details, example = args
                self.commands.append(Command(key, name, place == "REMOTE", logs, summary, details, example, heading))
                subcommand, above = "", []
            elif macro == "VERB":
                self.commands[-1].verbs.append(Verb(*args))
                continue
            elif macro == "SUBCOMMAND":
                subcommand = args[2]
            elif macro == "FORM":
                form = Form(f"{self.commands[-1].name} {args[0]}".strip(), subcommand)
                self.commands[-1].forms.append(form)
                above = [*above, form] if previous == "FORM" else [form]
            elif macro in ("OPTION", "SHARED"):
                if macro == "OPTION":
                    key, name, letter, argument, description = args
                    spellings = ([f"-{letter}"] if letter else []) + ([f"--{name}"] if name else [])
                    options[key] = Option(spellings, "[yes|no]" if argument == "yes|no" else argument, description)
                self.add(options[args[0]], above)
            previous = macro
        for command in self.commands:
            for form in command.forms:
                self.expand(command, form)
        self.log, self.quiet = self.common["LOG"], self.common["QUIET"]
        self.server = [option for option in self.common.values() if option not in (self.log, self.quiet)]

    def add(self, option: Option, above: list[Form]) -> None:
        command = self.commands[-1]
        taken = [word for other in [*command.options, *self.common.values()] for word in other.spellings]
        if not above or set(taken) & set(option.spellings):
            sys.exit(f"{TABLE}: {option.spellings[-1]} of {command.name} is there twice, or has no form above it")
        command.options.append(option)
        if not any(word in option.spellings for form in above for word in re.findall(SPELLING, form.words)):
            for form in above:
                form.words += f" [{option.spellings[0]}]"

    def expand(self, command: Command, form: Form) -> None:
        known = {word: option for option in [*command.options, *self.common.values()] for word in option.spellings}

        def spell(match: re.Match[str]) -> str:
            if match[0] in BUILT_IN:
                return match[0]
            if match[0] not in known:
                sys.exit(f"{TABLE}: a form of {command.name} names {match[0]}, which is not one of its options")
            form.options.append(known[match[0]])
            option = known[match[0]]
            return match[0] if option.is_switch() else " | ".join(option.usages())

        form.text = re.sub(SPELLING, spell, form.words)

    def names(self, logs: str) -> str:
        """Lists the commands that treat --log in this way, as Markdown."""
        *most, last = [f"`{command.name}`" for command in self.commands if command.logs == logs]
        return f"{', '.join(most)} and {last}"

    def described(self, option: Option) -> str:
        """The description of a common option for a page that covers all commands."""
        if option is not self.log:
            return option.description
        return (f"{option.description}. It applies to {self.names('ONE_LOG')}. {self.names('ALL_LOGS')} accept the "
                "option for [one log](../operate/backup.md#backups-of-one-log), but ignore the variable")


def synopsis(form: Form, indent: str = "") -> list[str]:
    """Wraps a form, but never within brackets or between an option and its argument."""
    lines = [f"{indent}clog"]
    for piece in re.split(r" (?=\[)", form.text):
        is_open = lines[-1].count("[") > lines[-1].count("]")
        if len(lines[-1]) + 1 + len(piece) > WIDTH and not is_open and lines[-1].strip() != "clog":
            lines.append(indent + " " * len("clog " + form.verbs()[0]))
        lines[-1] += " " + piece
    return lines


def unlinked(markdown: str) -> str:
    return re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", markdown)


def between_marks(text: str, comment: str, parts: dict[str, list[str]]) -> str:
    """Replaces the lines between each part's two comments."""
    for name, lines in parts.items():
        begin, end = f"{comment} begin {name}: made by docs/commands.py\n", f"{comment} end {name}\n"
        text = text[:text.index(begin)] + begin + "".join(line + "\n" for line in lines) + text[text.index(end):]
    return text


# ---- clog help ----

def quoted(markdown: str) -> str:
    """Quotes code that could be taken for words of the sentence. Options, numbers and paths stay bare."""
    def replace(match: re.Match[str]) -> str:
        return f"'{match[1]}'" if re.fullmatch(r"[a-z][a-z_-]*( .*)?|-", match[1]) else match[1]

    return re.sub("`([^`]*)`", replace, unlinked(markdown))


def wrapped(markdown: str, first: str, rest: str) -> list[str]:
    return textwrap.wrap(quoted(markdown), WIDTH, initial_indent=first, subsequent_indent=rest,
                         break_long_words=False, break_on_hyphens=False)


def help_options(options: list[Option], whole: bool = False) -> list[str]:
    """Unless `whole` is set, a description ends after its first sentence."""
    labels = [f"  {', '.join(option.spellings)} {option.argument}".rstrip() + "  " for option in options]
    column = max(len(label) for label in [*labels, ""] if len(label) <= WIDTH // 3)
    lines = []
    for label, option in zip(labels, options):
        if len(label) > column:
            lines.append(label.rstrip())
            label = ""
        text = f"{option.description} [{option.variable}]" if whole else option.description.split(". ")[0]
        lines += wrapped(text, label.ljust(column), " " * column)
    return lines


def help_overview(table: Table) -> list[str]:
    lines = [TITLE, "Usage: clog [OPTION]... COMMAND [ARGUMENT]...", ""]
    group = ""
    for command in (command for command in table.commands if command.group):
        lines.append(f"{command.group if command.group != group else '':9}{command.name:13}{command.summary}")
        group = command.group
    names = ", ".join(option.spellings[0] for option in table.common.values())
    return [*lines, "", f"Options: {names}, --version",
            "See 'clog help COMMAND' for details, or 'clog help options' for these options.", MANUAL]


def help_common(table: Table) -> list[str]:
    return ["Common options go before or after the command. Their environment variables are in brackets.",
            *help_options(list(table.common.values()), whole=True), "",
            "You can also set server, tls, token-file and history in ~/.config/clog/config.yaml.",
            "SIZE is a size such as 50MiB or 10GB. TIME is a duration such as 90s, 12h or 7d.",
            "Options marked [yes|no] also accept true/false, on/off and 1/0. No value means yes.",
            "Exit status: 0 on success, 1 on failure, 2 for invalid arguments."]


def help_page(table: Table, command: Command, verb: Verb | None) -> list[str]:
    """The help of one verb, or of the whole command, which only lists the verbs that have their own."""
    about = verb or command
    apart = [[command.name, each.word] for each in command.verbs]
    forms = [form for form in command.forms
             if (form.verbs()[1] == verb.word if verb else form.verbs() not in apart)]
    options = [option for option in command.options if any(option in form.options for form in forms)]
    options += [Option(table.log.spellings, table.log.argument, ALL_LOGS)] if command.logs == "ALL_LOGS" else []
    usage = ["Usage:", *(line for form in forms for line in synopsis(form, "  "))]
    if command.verbs and not verb and forms:
        usage += [f"  clog {name} {word} ... (see 'clog help {name} {word}')" for name, word in apart]
    elif command.verbs and not verb:
        usage = [f"Usage: clog {command.name} SUBCOMMAND [ARGUMENT]...",
                 *(f"  {each.word:10}{each.summary}" for each in command.verbs), "",
                 f"See 'clog help {command.name} SUBCOMMAND' for its arguments and options."]
    details = [line for paragraph in about.details.splitlines() for line in wrapped(paragraph, "", "")]
    details += wrapped(command.details.split(". ")[-1], "", "") if verb and "NAME" in forms[0].words else []
    details += [MANUAL] if "docs/" in about.details else []
    asks = command.remote or any(form.subcommand for form in forms)
    common = [*(table.server if asks else []), *([table.log] if command.logs == "ONE_LOG" else []), table.quiet]
    names = ", ".join(option.spellings[0] for option in common)
    parts = [[f"clog {command.name}{' ' + verb.word if verb else ''}: {about.summary[0].lower()}{about.summary[1:]}"],
             usage, details, ["Options:", *help_options(options)] if options else [],
             [f"Common options: {names} (see 'clog help options')"] if command.group else [],
             ["Example:", *("  " + line for line in about.example.splitlines())]]
    return [line for part in parts if part for line in ["", *part]][1:]


def operands(form: Form) -> list[str]:
    """A form's operands, of alternatives only the first. An optional one begins with a bracket."""
    words = " ".join(form.words.split(" -- ")[0].split()[len(form.verbs()):]).replace("[NAME=]", "")
    return [word for word in re.sub(r" ?\| [^]\s]+", "", words).split() if word.lstrip("[")[0] != "-"]


def usage_rows(command: Command) -> Iterable[str]:
    """Yields a struct usage for each verb."""
    for verb in dict.fromkeys("".join(form.verbs()[1:]) for form in command.forms):
        forms = [form for form in command.forms if "".join(form.verbs()[1:]) == verb]
        spellings = " ".join(word for form in forms for option in form.options for word in option.spellings)
        lists = [operands(form) for form in forms]
        needed = min(("".join(word + " " for word in words if word[0] != "[") for words in lists), key=len)
        most = "INT_MAX" if "..." in str(lists) else max(map(len, lists))
        texts = (command.name, verb, forms[0].text, f" {spellings} ", needed)
        yield f"{{{', '.join(map(json.dumps, texts))}, {most}}},\n"


def help_source(table: Table) -> str:
    def string(lines: list[str]) -> str:
        return "".join("\n\t" + json.dumps(line + "\n") for line in lines)

    pages = [("options", "", help_common(table)),
             *((command.name, verb.word if verb else "", help_page(table, command, verb))
               for command in table.commands for verb in [None, *command.verbs])]
    texts = "".join(f'{{"{name}", "{verb}",{string(lines)}}},\n' for name, verb, lines in pages)
    usages = "".join(row for command in table.commands for row in usage_rows(command))
    return (f'/* docs/commands.py makes this from {TABLE}. */\n#include "cmd/commands/help.h"\n'
            '#include "cmd/tool/usage.h"\n#include <limits.h>\n'
            '#pragma GCC diagnostic ignored "-Woverlength-strings"\n'
            f"const struct usage usages[] = {{\n{usages}{{0}}}};\n"
            f"const char help_overview[] ={string(help_overview(table))};\n"
            f"const struct help_page help_pages[] = {{\n{texts}{{0}}}};\n")


# ---- The man page ----

def mdoc_words(words: str) -> str:
    """Translates a synopsis into mdoc's macros."""
    macros = []
    joined = False  # whether the next token would touch the last one
    for space, token in re.findall(r"( ?)(--?[a-zA-Z][a-z-]*|\w[\w-]*|\.+|\S)", words):
        macros += ["Ns"] if joined and not space and token != "]" else []
        joined = token != "["
        if token in "[]":
            macros.append("Oo" if token == "[" else "Oc")
        elif re.fullmatch(SPELLING, token):
            macros.append("Fl " + token[1:])
        elif token[0].isalpha():
            macros.append(("Ar " if token.isupper() else "Cm ") + token)
        else:
            macros.append("No \\&" + token.replace("-", "\\-"))
    return " ".join(macros)


def mdoc_prose(markdown: str) -> list[str]:
    """Puts each sentence on its own line, and code in bold. Code and paths of the manual are not hyphenated."""
    markdown = unlinked(markdown).replace(" docs/", " \\%docs/")
    text = re.sub("`([^`]*)`", lambda match: "\\%\\fB" + match[1].replace("-", "\\-") + "\\fP", markdown)
    return [("\\&" if line[0] in ".'" else "") + line for line in re.split(r"(?<=\S\.) |\n", text)]


def mdoc_options(options: Iterable[tuple[Option, str]]) -> list[str]:
    lines = []
    for option, description in options:
        lines.append(".It " + " , ".join(mdoc_words(usage) for usage in option.usages()))
        description = unlinked(description)
        lines += mdoc_prose(description[0].upper() + description[1:] + ".")
    return [".Bl -tag -width Ds", *lines, ".El"] if lines else []


def man_page(table: Table, text: str) -> str:
    commands = []
    for command in table.commands:
        commands += [f".Ss {command.name}", ".Bl -item -compact"]
        for form in command.forms:
            commands += [".It", ".Nm clog " + mdoc_words(form.text)]
        commands += [".El", ".Pp", *mdoc_prose(f"{command.summary}. {command.details}"),
                     *(line for verb in command.verbs
                       for line in [".Pp", *mdoc_prose(f"`{verb.word}`: {verb.summary}. {verb.details}".strip())]),
                     *mdoc_options((option, option.description) for option in command.options)]
    common = table.common.values()
    return between_marks(text, '.\\"', {"synopsis": [".Op " + mdoc_words(option.usages()[0]) for option in common],
                                        "options": mdoc_options((option, table.described(option)) for option in common),
                                        "commands": commands})


# ---- Completion ----

def unique(words: Iterable[str]) -> str:
    return " ".join(dict.fromkeys(words))


def offered(forms: list[Form]) -> list[str]:
    """The options of these forms, and their literal words after the verbs."""
    return [*(word for form in forms for option in form.options for word in option.spellings),
            *(word for form in forms for word in re.findall(LITERAL, form.words)[len(form.verbs()):])]


def bash_words(table: Table) -> list[str]:
    """Makes the arms of a case over COMMAND/SECOND."""
    server = [word for option in table.server for word in option.spellings]
    names = [command.name for command in table.commands]
    arms = [("/", [*names, *server, *table.log.spellings, *table.quiet.spellings, "--version"]),
            ("help/", [*names, "options"])]
    for command in table.commands:
        shared = server + table.quiet.spellings if command.remote else []
        if verbs := [verb for form in command.forms for verb in form.verbs()[1:]]:
            in_all = [word for word in offered(command.forms) if all(word in offered([form]) for form in command.forms)]
            # Local commands expect their second word before any option.
            arms.append((f"{command.name}/", verbs + (in_all + server if command.remote else [])))
        for word in dict.fromkeys(form.subcommand for form in command.forms if form.subcommand):
            own = [form for form in command.forms if form.subcommand == word]
            arms.append((f"{command.name}/{word}", offered(own) + server))
        arms.append((f"{command.name}/*", offered([form for form in command.forms if not form.subcommand]) + shared))
    return [f"    {pattern}) words='{unique(words)}' ;;" for pattern, words in [*arms, ("*", server)]]


def bash_values(table: Table) -> list[str]:
    """Makes the arms of a case over the option before the cursor."""
    arms: dict[str, list[str]] = {}
    for option in [*table.common.values(), *(option for command in table.commands for option in command.options)]:
        if option.argument in ("DIR", "FILE"):
            arms.setdefault("-f", []).extend(option.spellings)
        elif option.argument.islower():
            arms.setdefault(f"-W '{unique(re.findall(LITERAL, option.argument))}'", []).extend(option.spellings)
    offer = 'mapfile -t COMPREPLY < <(compgen {} -- "$word"); return ;;'
    return [*(f'    {unique(words).replace(" ", " | ")}) {offer.format(source)}' for source, words in arms.items()),
            *(f"    {word}) _clog_names {kind}; return ;;" for word, kind in LISTED.items() if word.startswith("-"))]


def bash_names(table: Table) -> list[str]:
    """Makes the arms of a case over the words before the cursor, for the forms that go on with an existing name."""
    arms = [f"    '{' '.join(form.verbs())}') _clog_names log; return ;;"
            for command in table.commands for form in command.forms if re.match(r"[a-z ]+ \[LOG\b", form.words)]
    for form in (form for command in table.commands if command.name in LISTED for form in command.forms):
        verbs = " ".join(form.verbs())
        if re.match(rf"{verbs} \[?(NAME|TOPIC)", form.words) and not verbs.endswith(" create"):
            arms.append(f"    '{verbs}') _clog_names {LISTED[form.verbs()[0]]}; return ;;")
        if form.words.startswith(f"{verbs} TOPIC GROUP"):
            arms.append(f"    \"{verbs} ${{plain[2]-}}\") _clog_names group \"${{plain[2]}}\"; return ;;")
    return list(dict.fromkeys(arms))


def bash_common(table: Table) -> list[str]:
    """Makes the arms of a case over an option: it keeps those that say whom to ask, and skips the values of others."""
    kept = [*(word for option in [*table.server, table.log] for word in option.spellings), "--mount"]
    options = [option for command in table.commands for option in command.options if option.argument]
    others = [word for option in options for word in option.spellings if not option.is_switch() and word not in kept]
    switches = unique(word for option in options for word in option.spellings if option.is_switch())
    lines = textwrap.wrap(unique(others).replace(" ", " | "), WIDTH, break_on_hyphens=False)
    return [f'      {" | ".join(kept)}) _clog_keep "${{typed[i]}}" "${{typed[i + 1]}}"; ((i++)) ;;',
            f'      {"=* | ".join(kept)}=*) _clog_keep "${{typed[i]%%=*}}" "${{typed[i]#*=}}" ;;',
            f"      {switches.replace(' ', ' | ')})", "        [[ ${typed[i + 1]} != @(yes|no) ]] || ((i++)) ;;",
            *(f"      {line} \\" for line in lines[:-1]), f"      {lines[-1]}) ((i++)) ;;"]


def completion(table: Table, text: str) -> str:
    return between_marks(text, "    #", {"words": bash_words(table), "values": bash_values(table),
                                         "common": bash_common(table), "names": bash_names(table)})


# ---- The reference page ----

def markdown_table(*lines: list[str]) -> list[str]:
    head, *body = ["| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines]
    return [head, "|" + " --- |" * len(lines[0]), *body]


def shared_verbs(forms: list[Form]) -> list[str]:
    return list(os.path.commonprefix([form.verbs() for form in forms]))


def option_rows(forms: list[Form], options: list[Option]) -> Iterable[list[str]]:
    """An option that only some of the section's commands have gets the command's name in front."""
    for option in options:
        verbs = shared_verbs([form for form in forms if option in form.options])
        prefix = verbs if verbs != shared_verbs(forms) else []
        yield [", ".join(f"`{' '.join([*prefix, usage])}`" for usage in option.usages()), option.description]


def is_daemons(command: Command, option: Option) -> bool:
    """Whether clog mount shares the option with clogd, whose page describes it. Their --check differs."""
    names = {f"--{args[1]}" for _, args in rows(read(DAEMON_TABLE))} - {"--check"}
    return command.name == "mount" and option.spellings[-1] in names


def reference(table: Table, text: str) -> str:
    """Replaces the block below each comment `<!-- docs/commands.py KIND: BEGINNING, ... -->`.

    KIND is forms, options or common. A form belongs to the longest beginning that it has, such as `read --reader`. An
    option is described in the first table that covers one of its forms."""
    mark = re.compile(r"^(<!-- docs/commands\.py (forms|options|common)(?:: (.*))? -->\n\n)(?:.+\n)+", re.M)
    beginnings = [words for match in mark.finditer(text) if match[3] for words in match[3].split(", ")]
    forms_left = [form for command in table.commands for form in command.forms]
    # The page's section on JSON covers the options that only refer to it.
    options_left = list(dict.fromkeys(option for command in table.commands for option in command.options
                                      if "[JSON](#json)" not in option.description and not is_daemons(command, option)))
    homes = {form: max(["", *(words for words in beginnings if f"{form.words} ".startswith(f"{words} "))], key=len)
             for form in forms_left}

    def block(match: re.Match[str]) -> str:
        forms = [form for words in (match[3] or "").split(", ") for form in homes if words and homes[form] == words]
        if match[2] == "common":
            lines = markdown_table(["option", "environment", "meaning"],
                                   *([f"`{option.usages()[0]}`", f"`{option.variable}`", table.described(option)]
                                     for option in table.common.values()))
        elif match[2] == "forms":
            lines = ["```text", *(line for form in forms for line in synopsis(form)), "```"]
            forms_left[:] = [form for form in forms_left if form not in forms]
        else:
            options = [option for option in options_left if any(option in form.options for form in forms)]
            lines = markdown_table(["option", "effect"], *option_rows(forms, options))
            options_left[:] = [option for option in options_left if option not in options]
        return match[1] + "".join(line + "\n" for line in lines)

    text = mark.sub(block, text)
    if missing := [form.words for form in forms_left] + [option.spellings[-1] for option in options_left]:
        sys.exit(f"docs/reference/clog.md needs a comment `docs/commands.py forms` or `options` for: {missing}")
    return text


# ---- The pages of clogd ----

def daemon_options() -> Iterable[tuple[Option, str]]:
    """Yields each option with its default. getopt takes an optional value only after `=`."""
    for _, (_, name, has_arg, argument, default, description) in rows(read(DAEMON_TABLE)):
        usage = f"--{name}[={argument}]" if has_arg == "optional_argument" else f"--{name} {argument}"
        yield Option([usage], "", description), default


def daemon_man_page(_: Table, text: str) -> str:
    options = ((option, option.description + (f". Default: {default}" if default else ""))
               for option, default in daemon_options())
    return between_marks(text, '.\\"', {"options": mdoc_options(options)})


def daemon_reference(_: Table, text: str) -> str:
    lines = markdown_table(["option", "default", "effect"], *([f"`{option.usages()[0]}`", default, option.description]
                                                              for option, default in daemon_options()))
    head, mark, rest = text.partition("<!-- docs/commands.py options -->\n\n")
    return head + mark + "\n".join(lines) + rest[rest.index("\n\n"):]


FILES: dict[str, Callable[[Table, str], str]] = {
    "docs/clog.1": man_page, "docs/clog.bash": completion, "docs/reference/clog.md": reference,
    "docs/clogd.8": daemon_man_page, "docs/reference/clogd.md": daemon_reference}


def main(words: list[str]) -> int:
    table = Table(read(TABLE))
    if len(words) == 2 and words[0] == "--texts":
        with open(words[1], "w", encoding="utf-8") as file:
            file.write(help_source(table))
        return 0
    if words not in ([], ["--check"]):
        sys.exit(__doc__)
    status = 0
    for path, make in FILES.items():
        old = read(path)
        new = make(table, old)
        if new != old and words:
            print(*difflib.unified_diff(old.splitlines(), new.splitlines(), path, "made", n=0, lineterm=""), sep="\n")
            print(f"{path} is not what docs/commands.py makes of its table: run docs/commands.py")
            status = 1
        elif new != old:
            with open(os.path.join(ROOT, path), "w", encoding="utf-8") as file:
                file.write(new)
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
