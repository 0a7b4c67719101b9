/**
 * Draws the page: a view describes its elements with h(), and render() changes only what differs. Text always becomes a
 * text node. There is no way to insert markup.
 *
 * @typedef {{ tag: string, props: Record<string, any>, children: Child[] }} Element a description of an element
 * @typedef {Element | string} Child
 * @typedef {Child | number | null | undefined | false | any[]} Content an array holds further contents
 */

const svgTags = new Set(["svg", "path", "rect", "line"]);

/** @type {WeakMap<Node, Element>} what each element was drawn from */
const drawn = new WeakMap();

/**
 * @param {string} tag with classes, as in "span.badge.good"
 * @param {Record<string, any> | null} [props] attributes, and event handlers such as onclick. `key` identifies an element in a list that
 *   changes its order, and `mounted` is called with the new element.
 * @param {Content[]} children
 * @returns {Element}
 */
export function h(tag, props, ...children) {
  const [name, ...classes] = tag.split(".");
  const given = { ...props };
  if (classes.length > 0) given.class = [...classes, given.class].filter(Boolean).join(" ");
  return { tag: name, props: given, children: flatten(children) };
}

/**
 * Makes the content of an element equal to what is described. Elements that stay keep their focus, input and scroll position.
 * @param {globalThis.Element} parent
 * @param {Content[]} content
 */
export function render(parent, ...content) {
  const children = flatten(content);
  const keys = new Set(children.map(keyOf));
  /** @type {Map<unknown, ChildNode>} */
  const byKey = new Map();
  for (const node of [...parent.childNodes]) {
    const key = drawn.get(node)?.props.key;
    if (key === undefined) continue;
    if (keys.has(key)) byKey.set(key, node);
    else node.remove();
  }
  let at = parent.firstChild;
  for (const child of children) {
    const candidate = keyOf(child) === undefined ? at : byKey.get(keyOf(child));
    const node = candidate && fits(candidate, child) ? candidate : create(child);
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
    if (typeof child === "string") {
      if (node.nodeValue !== child) node.nodeValue = child;
    } else {
      draw(/** @type {HTMLElement} */ (node), child);
    }
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

/** @param {Content[]} content @returns {Child[]} */
function flatten(content) {
  return content.flatMap((one) => {
    if (Array.isArray(one)) return flatten(one);
    if (one === null || one === undefined || one === false) return [];
    return [typeof one === "number" ? String(one) : one];
  });
}

/** @param {Child} child */
const keyOf = (child) => (typeof child === "string" ? undefined : child.props.key);

/** @param {Node} node @param {Child} child */
function fits(node, child) {
  const before = drawn.get(node);
  return typeof child === "string" ? node.nodeType === Node.TEXT_NODE : before?.tag === child.tag && before.props.key === child.props.key;
}

/** @param {Child} child @returns {ChildNode} */
function create(child) {
  if (typeof child === "string") return document.createTextNode(child);
  return svgTags.has(child.tag) ? document.createElementNS("http://www.w3.org/2000/svg", child.tag) : document.createElement(child.tag);
}

/** @param {HTMLElement} element @param {Element} wanted */
function draw(element, wanted) {
  const before = drawn.get(element);
  drawn.set(element, wanted);
  for (const name of new Set([...Object.keys(before?.props ?? {}), ...Object.keys(wanted.props)])) {
    if (wanted.props[name] !== before?.props[name]) set(element, name, wanted.props[name]);
  }
  // An element without described children may have its own, such as a list that draws its rows itself.
  if (wanted.children.length > 0 || before?.children.length) render(element, ...wanted.children);
  if (!before) wanted.props.mounted?.(element);
}

/** @param {HTMLElement} element @param {string} name @param {any} value */
function set(element, name, value) {
  if (name === "key" || name === "mounted") return;
  if (name === "style") {
    // Set single properties, because the Content-Security-Policy forbids style attributes.
    for (const [property, text] of Object.entries(value ?? {})) element.style.setProperty(property, String(text));
  } else if (name.startsWith("on") || name === "value" || name === "checked") {
    /** @type {any} */ (element)[name] = value ?? (name.startsWith("on") ? null : "");
  } else if (value === null || value === undefined || value === false) {
    element.removeAttribute(name);
  } else {
    element.setAttribute(name, value === true ? "" : String(value));
  }
}
