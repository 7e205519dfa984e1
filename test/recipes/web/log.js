/**
 * Fetches a part of a log. It waits through outages, and for some seconds for a part that may be on its way.
 * @param {import('./client/limpet.js').Client} client @param {string} id @param {number} n
 */
export async function fetchPart(client, id, n, seconds = 5) {
  for (let missing = 0; missing < seconds;) {
    try {
      const response = await client.fetch(`/log/${encodeURIComponent(id)}.${n}`);
      if (response.ok) return await response.json();
      if (response.status < 500 && response.status !== 429) missing++;
    } catch (err) {
      console.warn('cannot reach the log', err);
    }
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  throw new Error('The match is not over, or its replay has expired.');
}
