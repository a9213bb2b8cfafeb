// `DOMParser` for XML. Node has none, but the browser builds of packages rely on it instead of bringing a parser.
// The build adds this module only to a bundle that mentions the name.

export class DOMParser {
  parseFromString(text, type) {
    if (type === 'text/html') {
      throw new TypeError('DOMParser only parses XML in a handler: use a package such as cheerio')
    }
    const xmldom = require('@xmldom/xmldom')
    return new xmldom.DOMParser({ onError: xmldom.onErrorStopParsing }).parseFromString(text, type)
  }
}
