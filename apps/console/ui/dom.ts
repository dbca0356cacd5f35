// Builds and updates elements. Strings become text nodes or attribute values, and are never parsed as markup.

export type Child = Node | string | false | null | undefined | Child[];

type Attributes = Record<string, string | boolean | undefined | ((event: MouseEvent) => void)>;

function flatten(children: Child[]): Node[] {
  return children.flatMap((child) => {
    if (Array.isArray(child)) return flatten(child);
    if (child instanceof Node) return [child];
    return child ? [document.createTextNode(child)] : [];
  });
}

/** Creates an element. An attribute that is false or undefined is left out, and a function is the click handler. */
export function h<K extends keyof HTMLElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.onclick = value;
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? "" : value);
  }
  for (const node of flatten(children)) element.append(node);
  return element;
}

export function replace(parent: Element, ...children: Child[]): void {
  parent.replaceChildren();
  for (const node of flatten(children)) parent.append(node);
}

/**
 * Like `replace`, but changes the existing nodes in place, so that focus, selection and scroll positions survive a
 * refresh. The given nodes may be discarded: pass only new ones, with no state but attributes and a click handler.
 */
export function patch(parent: Element, ...children: Child[]): void {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  const identity = identityOf(focused);
  patchNodes(parent, flatten(children));
  if (!identity || (focused?.isConnected && identityOf(focused) === identity)) return;
  // Rows have moved. The focus follows its control, so that Enter cannot act on another row.
  const moved = [...parent.querySelectorAll<HTMLElement>("a, button")].find((each) => identityOf(each) === identity);
  (moved ?? parent.closest<HTMLElement>("[tabindex]"))?.focus({ preventScroll: true });
}

function identityOf(control: Element | null): string | null | undefined {
  return control?.getAttribute("href") ?? control?.closest("button")?.ariaLabel;
}

function patchNodes(parent: Element, wanted: Node[]): void {
  const existing = [...parent.childNodes];
  for (const [index, node] of wanted.entries()) {
    const old = existing[index];
    if (!old) {
      parent.append(node);
    } else if (old.nodeName !== node.nodeName) {
      old.replaceWith(node);
    } else if (old instanceof HTMLElement && node instanceof HTMLElement) {
      for (const name of old.getAttributeNames()) if (!node.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of node.attributes) {
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      }
      old.onclick = node.onclick;
      patchNodes(old, [...node.childNodes]);
    } else if (old.nodeValue !== node.nodeValue) {
      old.nodeValue = node.nodeValue;
    }
  }
  for (const old of existing.slice(wanted.length)) old.remove();
}
