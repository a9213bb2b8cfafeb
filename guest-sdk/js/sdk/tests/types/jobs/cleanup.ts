export function handle(payload: { days?: number }) {}
