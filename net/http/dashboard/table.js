// A table that sorts and pages. Only one page of it is in the document, so 10,000 rows cost little more than 20.
class Table {
  items = [];     // each with a unique name, sorted by it
  found = [];     // those that the filter lets through
  shown = [];     // those on the page
  page = 0;
  wanted = '';    // a part of the name, in lower case
  message = '';   // if not empty, shown instead of the count
  total = () => count(this.found.length, this.thing);  // the words for all items that the filter lets through

  // A column is {title, number, alarm, key, text, more, warning, link, act, label}; all from key on are functions of an item.
  // key gives what it is sorted by, more a remark after the text, warning one that makes it stand out, link an address.
  // With act the text is a button that calls it;
  // label gives the full name of that button or link. Numbers sort from the largest down at first. With alarm, any
  // figure but 0 stands out; if alarm is a function, only for the items that it chooses.
  constructor({id, thing, length, columns, order}) {
    Object.assign(this, {id, thing, length, columns, table: at(id).querySelector('table')});
    const head = this.table.createTHead().insertRow();
    this.body = this.table.createTBody();
    for (const column of columns) {
      column.heading = head.appendChild(document.createElement('th'));
      Object.assign(column.heading, {scope: 'col', className: column.number ? 'number' : ''});
      const label = column.heading.appendChild(document.createElement(column.key ? 'button' : 'span'));
      label.textContent = column.title;
      if (column.key) label.addEventListener('click', () => { this.sortBy(column); this.turn(0); });
    }
    this.buttons = at(id).querySelectorAll('.pages button');
    for (const button of this.buttons) button.addEventListener('click', () => this.turn(this.page + +button.value));
    this.sortBy(columns[order]);
  }

  sortBy(column) {
    this.down = column === this.order ? !this.down : Boolean(column.number);
    this.order?.heading.removeAttribute('aria-sort');
    this.order = column;
    column.heading.setAttribute('aria-sort', this.down ? 'descending' : 'ascending');
  }

  turn(page) {
    this.page = page;
    this.arrange();
  }

  // Takes new items. Rows keep their places while the pointer or the focus is on one.
  update(items, message = '') {
    Object.assign(this, {items, message});
    this.table.classList.remove('stale');
    if (!this.body.matches(':hover, :focus-within')) return this.arrange();
    const named = new Map(items.map(item => [item.name, item]));
    this.shown = this.shown.map(({name}) => named.get(name));
    if (this.shown.includes(undefined)) this.arrange();
    else this.draw();
  }

  // Shows an error. A refusal (status below 500) clears the rows; after other errors they stay, greyed out.
  fail(error, message = reasonOf(error)) {
    this.update(error.status < 500 ? [] : this.items, message);
    this.table.classList.add('stale');
  }

  arrange() {
    const sign = this.down ? -1 : 1;
    const found = this.items.filter(({name}) => name.toLowerCase().includes(this.wanted))
      .map(item => [this.order.key(item), item]).sort(([a], [b]) => a < b ? -sign : a > b ? sign : 0);
    const last = Math.max(Math.ceil(found.length / this.length) - 1, 0);
    this.page = Math.min(Math.max(this.page, 0), last);
    this.found = found.map(([, item]) => item);
    this.shown = this.found.slice(this.page * this.length, (this.page + 1) * this.length);
    this.buttons.forEach((button, i) => {
      button.hidden = last === 0;
      button.setAttribute('aria-disabled', this.page === (i ? last : 0));
    });
    this.draw();
  }

  // Changes only what differs, which keeps the focus and a selection.
  draw() {
    const put = (element, text) => { if (element.textContent !== text) element.textContent = text; };
    while (this.body.rows.length > this.shown.length) this.body.deleteRow(-1);
    this.shown.forEach((item, i) => {
      const {cells} = this.body.rows[i] ?? this.addRow();
      this.columns.forEach((column, j) => {
        const [main, more] = cells[j].children, text = column.text(item), warning = column.warning?.(item);
        const remark = [warning, column.more?.(item)].filter(Boolean).join(', ');
        put(main, text);
        put(more, remark ? ' ' + remark : '');
        more.className = warning ? 'soft fair' : 'soft';
        const quiet = !column.link && ['0', '–', '?', 'none', 'unlimited', 'withheld', 'none visible'].includes(text);
        const alarm = column.alarm === true || column.alarm?.(item);
        main.className = quiet ? 'quiet' : alarm ? 'fair' : '';
        cells[j].classList.toggle('empty', text === '–');
        if (column.link) main.href = column.link(item);
        if (column.label) main.setAttribute('aria-label', column.label(item));
      });
    });
    const from = this.page * this.length;
    const part = this.found.length > this.length ? `${from + 1}–${from + this.shown.length} of ` : '';
    this.table.hidden = !this.shown.length;
    announce(this.id + '-count', this.message || (this.found.length ? part + this.total() : `No ${this.thing}s.`));
  }

  addRow() {
    const row = this.body.insertRow();
    for (const column of this.columns) {
      const made = row.insertCell();
      made.className = column.heading.className;
      made.dataset.title = column.title;
      made.append(document.createElement(column.link ? 'a' : column.act ? 'button' : 'span'),
        document.createElement('span'));
      if (column.act) made.firstChild.addEventListener('click', () => column.act(this.shown[row.sectionRowIndex]));
    }
    return row;
  }
}
