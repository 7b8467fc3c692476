// The user's token. sessionStorage keeps it over a reload, for this tab only. It never enters the address or the document.
const TOKEN_ITEM = 'clog-token';

function loadToken() {
  try { token = sessionStorage.getItem(TOKEN_ITEM) ?? ''; } catch { /* storage is blocked: a reload signs the user out */ }
}

// Shows the token field until a token is entered, and again if the member rejects it.
function showLogin(rejected) {
  at('token').parentNode.hidden = Boolean(token) && !rejected;
  at('sign-out').hidden = !token;
}

function setToken(text) {
  token = text;
  at('token').value = '';
  try {
    if (token) sessionStorage.setItem(TOKEN_ITEM, token);
    else sessionStorage.removeItem(TOKEN_ITEM);
  } catch { /* as above */ }
  start();
}

at('login').addEventListener('submit', event => event.preventDefault());
at('token').addEventListener('input', () => at('token').setCustomValidity(
  /^[!-~]*$/.test(at('token').value.trim()) ? '' : 'This is not a token: it contains spaces or non-ASCII characters.'));
at('token').addEventListener('change', () => {
  const typed = at('token').value.trim(), focused = document.activeElement === at('token');
  if (!at('token').reportValidity() || !typed) return;
  setToken(typed);
  if (focused) at('sign-out').focus();
});
at('sign-out').addEventListener('click', () => {
  at('token').setCustomValidity('');
  setToken('');
  at('token').focus();
});
