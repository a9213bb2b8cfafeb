// Renders a responsive email.

import mjml2html from 'mjml'

const TEMPLATE = `
  <mjml>
    <mj-head><mj-style inline="inline">.total { color: red }</mj-style></mj-head>
    <mj-body><mj-section><mj-column>
      <mj-text css-class="total">Zoë paid 9,50 €</mj-text>
      <mj-button href="https://shop.example/orders/1">View the order</mj-button>
    </mj-column></mj-section></mj-body>
  </mjml>`

export async function handle() {
  const { html, errors } = await mjml2html(TEMPLATE)
  return { html, errors }
}
