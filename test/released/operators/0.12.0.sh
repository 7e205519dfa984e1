# The forms of times, forced calls, and signing out.

stay ann

for since in 90m '5 min ago' '2020-01-02 09:17' 2020-01-02T09:17:18Z; do
  admin 0 history --since "$since" --json
  json '.events | length > 0'
done
admin 2 history --since soon

admin 0 failed purse/ann --force all --json
json '.calls | length == 0'
admin 1 failed purse/ann --force all --discard all

admin 1 sign-out ann # the game has no accounts
admin 2 sign-out
run 2 dev --latency 300-150ms
