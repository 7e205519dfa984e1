import { connect } from './client/limpet.js';

/** Connects as the portal's user, or as a guest if there is no token. */
export async function connectInPortal(url, token) {
  const client = connect(url, { confirmSwitch: () => true }); // the portal has said who is playing
  const signIn = () => client.signInWith('/portal', { body: token });
  if (!token) await client.signOut({ keepGuest: true });
  else {
    await signIn().catch(async (err) => {
      if (err.reason !== 'refused' && err.reason !== 'unauthorized') throw err;
      await client.signOut({ keepGuest: true }); // the stored session is another user's, or has ended
      await signIn();
    });
  }
  return client;
}
