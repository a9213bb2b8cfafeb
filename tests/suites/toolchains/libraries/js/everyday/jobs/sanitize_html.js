// Cleans a customer's comment.

import sanitizeHtml from 'sanitize-html'

const COMMENT = `<p style="color: red; position: fixed" onclick="steal()">Caf&eacute; <script>steal()</script>
  <a href="javascript:steal()">a</a> <a href="https://example.com/?a=1&b=2">b</a>
  <iframe src="https://www.youtube.com/embed/1"></iframe><iframe src="//evil.example"></iframe><b>open`

export const handle = () => [
  sanitizeHtml(COMMENT),
  sanitizeHtml(COMMENT, {
    allowedTags: ['p', 'a', 'iframe'],
    allowedAttributes: { p: ['style'], a: ['href', 'rel'], iframe: ['src'] },
    allowedStyles: { p: { color: [/^\w+$/] } },
    allowedIframeHostnames: ['www.youtube.com'],
    transformTags: { a: sanitizeHtml.simpleTransform('a', { rel: 'nofollow' }) },
  }),
]
