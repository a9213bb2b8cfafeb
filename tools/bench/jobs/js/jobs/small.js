export function handle({ n }) {
  return { doubled: 2 * n };
}
