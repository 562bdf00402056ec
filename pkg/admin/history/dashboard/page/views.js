// This file has the two views: the overview, and the details of one subject.

// overview omits the headline of a stale sheet, because that is a claim about the present.
function overview(sheet, isStale) {
  const {state, title, text} = sheet.headline;
  const top = [!isStale && el("div.card", banner(state, title, text), concerns(sheet.attention ?? [])), notes(sheet)];
  const events = timeline(sheet, sheet.timeline ?? []);
  if (subjectsOf(sheet).length === 0) {
    return [top, el("div.card", el("p.empty", "Sites, nodes, applications and backups appear here when this period has records.")), events];
  }
  const states = legend([["ready", "ready"], ["starting", "starting"], ["slow", "slow or degraded"], ["failing", "failing"]]);
  const nodes = shortened("nodes", sheet.nodes ?? [], node => node.minor);
  return [
    top,
    section("Sites", sheet.sites && states, el("div.card", table(sheet, "sites", sheet.sites))),
    sheet.services && section("Services", !sheet.sites && states, el("div.card", table(sheet, "services", sheet.services))),
    sheet.nodes && section("Nodes", "", el("div.cards", nodes.shown.map(node => nodeCard(sheet, node)), nodes.button)),
    section("Applications", "Most memory first", el("div.card", table(sheet, "applications", sheet.workloads))),
    section("Backups and volumes", "", el("div.card", backups(sheet), table(sheet, "volumes", sheet.claims))),
    sheet.updates && section("Updates", "", el("div.card", el("div.stack", sheet.updates.map(line => el("p", line))))),
    events,
  ];
}

// table returns a heading and a row for each subject of one kind.
function table(sheet, name, subjects) {
  if (!subjects) return el("p.empty", `No ${name} were recorded in this period.`);
  const [first] = subjects;
  const isSite = first.kind === "site";
  const isService = first.kind === "service";
  const columns = subject => subject.figures.filter(figure => !["requests", "failed"].includes(figure.label));
  const span = el("span", isSite ? "Availability" : capital(first.charts[0].title), ` since ${dateAndClock(sheet.from)}`);
  const heading = el(`div.row.heading.muted.${first.kind}`, el("span", "Name"), el("span", "State"), span,
    isSite && el("span", "Response time"),
    el("div.figures", columns(first).map(figure => el("span", capital(figure.label)))));
  const {shown, button} = shortened(name, subjects, subject => subject.minor);
  const rows = shown.map(subject => linkTo(subject, el(`a.row.${subject.kind}`,
    nameOf(subject), statePill(subject), (isSite || isService) && strip(sheet, subject),
    !isService && spark(sheet, subject.charts[0]), figures(columns(subject)))));
  return [heading, rows, button];
}

function nodeCard(sheet, node) {
  const usage = node.charts.slice(0, 2).map(chart => {
    const mean = node.figures.find(figure => figure.label === `mean ${chart.title}`);
    return el("div.stack", figures([mean]), spark(sheet, chart));
  });
  return linkTo(node, el("a.card.node",
    el("div.spread", nameOf(node), statePill(node)),
    el("div.cards", el("div.usage", usage), node.disks?.map(d => disk(sheet, d, 5)))));
}

function backups(sheet) {
  if (!sheet.now) return el("p.empty", "Without a current record, the state of the backups is unknown.");
  const {risk} = sheet.now.backups;
  return el("div.stack", figures(sheet.backups), risk && notice(risk));
}

const backLink = () => el("p", set(el("a.link.back", "← Overview"), {href: addressOf({kind: "", name: ""})}));

function details(sheet, thing) {
  const subject = subjectsOf(sheet).find(other => isSame(other, thing));
  if (!subject) return [backLink(), el("div.card", banner("", thing.name, "It has no records in this period.")), notes(sheet)];
  const events = (sheet.timeline ?? []).filter(event => canAffect(event, subject));
  const attention = (sheet.attention ?? []).filter(concern => isSame(concern, subject));
  const identity = [...new Set([capital(subject.kind), subject.subtitle, subject.state])].filter(Boolean).join(" · ");
  const verdicts = el("div", el("b", "State"), el("div.plot", strip(sheet, subject), timeAxis(sheet)));
  const counted = subject.disks?.find(d => d.counted)?.counted;
  return [
    el("div.stack", backLink(), el("div.card",
      banner(subject.state, subject.title, identity, attention.length === 0 && subject.cause),
      concerns(attention), figures(subject.figures))),
    notes(sheet),
    subject.disks && section("Disks", counted && `Contents at ${dateAndClock(counted)}`, el("div.card", subject.disks.map(d => disk(sheet, d, Infinity)))),
    section("History", "Dots mark events. Gray times have no records.",
      el("div.card", verdicts, subject.charts.map(chart => titledPlot(sheet, chart, events)))),
    timeline(sheet, events),
  ];
}

// canAffect is false for an event in another namespace. A saved page has those of all in one list.
function canAffect(event, subject) {
  const namespaceOf = thing => thing.kind && thing.name?.split("/").at(-2);
  return !namespaceOf(event) || namespaceOf(event) === namespaceOf(subject);
}

function titledPlot(sheet, chart, events) {
  const unit = {count: ` per ${quantity("seconds", sheet.stepSeconds)}`, cores: " in cores"}[chart.unit];
  const title = el("div", el("b", capital(chart.title)), el("span.muted", unit));
  if (chart.lines.every(line => line.values.every(value => value == null))) {
    return el("div", title, el("p.empty", "No records in this period."));
  }
  const lines = chart.lines.map((line, i) => [toneOf(line, i), line.label]);
  return el("div", el("div.spread", title, lines.length > 1 && legend(lines)), plot(sheet, chart, events));
}
