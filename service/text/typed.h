/* typed: settings as people type them. */
#ifndef CLOG_SERVICE_TEXT_TYPED_H
#define CLOG_SERVICE_TEXT_TYPED_H

struct clog_error;

/* Turns comments and separators into blanks, in place. A comment runs from a # that begins a word to the end of its
 * line. A comma or a semicolon is a separator unless a digit comes next: "1,5GB" must remain an error. */
void service_typed_clean(char *text);

/* Whether the text has an amount such as 1.000MB, whose point many people use to group thousands. It is valid, and read
 * as a decimal. If so, `warning` gets a sentence with the code 0, which quotes only digits of the text. */
bool service_typed_is_ambiguous(const char *text, struct clog_error *warning);

#endif
