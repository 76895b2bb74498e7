// Package output prints what the commands of ticket have to say: results as text or JSON, warnings, tables and colours.
// It also tells whether a person is reading, since cron sends every line as mail.
package output
